import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  applyDecorators,
  Body,
  Controller,
  Get,
  Inject,
  NotFoundException,
  Param,
  Post,
  Req,
  Res,
  SetMetadata,
  UseGuards,
  type Type,
} from '@nestjs/common';
import type { LockDashboardOptions } from './dashboard-options.js';
import { LockDashboard } from './lock-dashboard.js';
import { catchRejection } from '../../shared/catch-rejection.js';

/** The metadata of `@ApiExcludeController()`, set directly so that `@nestjs/swagger` isn't needed. */
const HIDE_FROM_SWAGGER = SetMetadata('swagger/apiExcludeController', [true]);

/** Fastify's pattern and parameter name for the rest of a path. The page is served only if that rest is empty. */
const WILDCARD = '*';

/** A Fastify request wraps Node's request; an Express request is Node's request. */
type AnyRequest = IncomingMessage | { readonly raw: IncomingMessage };

type AnyResponse = ServerResponse | { readonly raw: ServerResponse; hijack(): void };

/**
 * Creates the controller for one page. Each page needs its own class, because its options become metadata of that class.
 */
export function createController({ path, guards = [], decorators = [], by }: LockDashboardOptions): Type {
  // Some guards read only the class's metadata, and others only the handler's. A guard that finds no roles admits anyone.
  const Decorated = applyDecorators(...decorators);

  @Decorated
  @Controller(path)
  @UseGuards(...guards)
  @HIDE_FROM_SWAGGER
  class LockDashboardController {
    constructor(@Inject(LockDashboard) private readonly dashboard: LockDashboard) {}

    @Decorated
    @Get()
    async show(
      @Req() request: AnyRequest,
      @Res() response: AnyResponse,
      @Param(WILDCARD) subPath?: string,
    ): Promise<void> {
      if (subPath) throw new NotFoundException();
      await this.dashboard.pages.handle({ request: rawOf(request), response: takeOver(response) });
    }

    @Decorated
    @Post()
    async act(
      @Req() request: AnyRequest,
      @Res() response: AnyResponse,
      @Body() body: unknown,
      @Param(WILDCARD) subPath?: string,
    ): Promise<void> {
      if (subPath) throw new NotFoundException();
      const who = catchRejection(by?.(request as never));
      await this.dashboard.pages.handle({ request: rawOf(request), response: takeOver(response), body, by: who });
    }
  }
  return LockDashboardController;
}

/**
 * Serves the page at `/locks/` too, which Fastify by default treats as different from `/locks`. Call it before Nest
 * reads the routes.
 */
export function allowTrailingSlash(controller: Type): void {
  const prototype = controller.prototype as Record<'show' | 'act', unknown>;
  const paths = ['', WILDCARD];
  Get(paths)(prototype, 'show', { value: prototype.show });
  Post(paths)(prototype, 'act', { value: prototype.act });
}

function rawOf(request: AnyRequest): IncomingMessage {
  return 'raw' in request ? request.raw : request;
}

/**
 * Takes the response over from the framework, since an interceptor that transforms all responses would break the page.
 */
function takeOver(response: AnyResponse): ServerResponse {
  if (!('raw' in response)) return response;
  response.hijack();
  return response.raw;
}
