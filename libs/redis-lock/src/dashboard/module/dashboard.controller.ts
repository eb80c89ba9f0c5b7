import type { IncomingMessage, ServerResponse } from 'node:http';
import {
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

/** What `@ApiExcludeController()` of `@nestjs/swagger` sets, which isn't needed for that. */
const HIDE_FROM_SWAGGER = SetMetadata('swagger/apiExcludeController', [true]);

/** How Fastify writes and calls the rest of a path, which may be empty. If it isn't, the page isn't there. */
const WILDCARD = '*';

/** A request of Fastify has Node's inside; one of Express is Node's. */
type AnyRequest = IncomingMessage | { readonly raw: IncomingMessage };

type AnyResponse = ServerResponse | { readonly raw: ServerResponse; hijack(): void };

/**
 * Makes a controller of the application for one page. Each has a class of its own, because its path and guards belong to
 * the class.
 */
export function createController({ path, guards = [], by }: LockDashboardOptions): Type {
  @Controller(path)
  @UseGuards(...guards)
  @HIDE_FROM_SWAGGER
  class LockDashboardController {
    constructor(@Inject(LockDashboard) private readonly dashboard: LockDashboard) {}

    @Get()
    async show(
      @Req() request: AnyRequest,
      @Res() response: AnyResponse,
      @Param(WILDCARD) subPath?: string,
    ): Promise<void> {
      if (subPath) throw new NotFoundException();
      await this.dashboard.pages.handle({ request: rawOf(request), response: takeOver(response) });
    }

    @Post()
    async act(
      @Req() request: AnyRequest,
      @Res() response: AnyResponse,
      @Body() body: unknown,
      @Param(WILDCARD) subPath?: string,
    ): Promise<void> {
      if (subPath) throw new NotFoundException();
      const who = by?.(request as never);
      await this.dashboard.pages.handle({ request: rawOf(request), response: takeOver(response), body, by: who });
    }
  }
  return LockDashboardController;
}

/**
 * Lets a page answer at `/locks/` too, which Fastify tells from `/locks` unless its options say otherwise. It has to be
 * called before Nest reads the routes.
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

/** Nobody else answers: an interceptor that changes all answers of the application would break the page. */
function takeOver(response: AnyResponse): ServerResponse {
  if (!('raw' in response)) return response;
  response.hijack();
  return response.raw;
}
