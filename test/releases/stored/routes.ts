import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { buffer, text } from 'node:stream/consumers';
import type * as Common from '@nestjs/common';
import type * as Core from '@nestjs/core';
import type * as Express from '@nestjs/platform-express';
import { map, throwError, timeout } from 'rxjs';
import type * as Library from 'nestjs-redis-lock';
import type { Checkout } from '../support/checkout.js';

/** A request whose response is stored. */
export interface StoredRequest {
  readonly path: string;
  readonly key: string;
  readonly type: string;
  readonly body: string;
}

const json = { type: 'application/json', body: '{"user":"a:{b} 张","cents":100,"items":[{"z":null,"a":1.5}]}' };

export const REQUESTS = {
  bare: { ...json, path: '/pay?via=card', key: 'a:{1}' },
  quoted: { ...json, path: '/pay', key: '"quoted"' },
  repeated: { ...json, path: '/pay', key: 'twice, twice' },
  list: { ...json, path: '/pay', key: '1,2' },
  wrapped: { ...json, path: '/wrapped', key: 'k' },
  written: { ...json, path: '/written', key: 'k' },
  method: { ...json, path: '/refund/7', key: 'unused' },
  buffer: { path: '/pay', key: 'buffer', type: 'application/octet-stream', body: 'bytes 🍵' },
  rawBody: { path: '/webhook', key: 'raw', type: 'text/plain', body: 'signed 🍵' },
  rawBodyBesideDefault: { path: '/webhook?express=4', key: 'default', type: 'text/plain', body: 'signed 🍵' },
  unread: { path: '/upload', key: 'k', type: 'text/csv', body: 'a,b\n1,2\n' },
} satisfies Record<string, StoredRequest>;

/** A request that an inner interceptor times out, although its handler succeeds. */
export const TIMED_OUT: StoredRequest = { ...json, path: '/slow', key: 'k' };

export interface Routes {
  readonly locks: Library.LockService;
  post(request: StoredRequest): Promise<Response>;
  close(): Promise<void>;
}

const envelope: Common.NestInterceptor = {
  intercept: (_, next) => next.handle().pipe(map((data: unknown) => ({ data }))),
};

/** Keeps the bytes for a signature. Express 4 would also set the body to `{}`. */
async function readRawBody(request: IncomingMessage, _: unknown, next: () => void): Promise<void> {
  Object.assign(request, { rawBody: await buffer(request) }, request.url?.includes('express=4') && { body: {} });
  next();
}

/** Starts a Nest app whose idempotent routes answer with the name of the checkout that ran them. */
export async function startRoutes(
  checkout: Checkout,
  { Idempotent, IdempotentHandler, LockService }: typeof Library,
  imports: Common.DynamicModule[],
): Promise<Routes> {
  const { Controller, Module, Param, Post, Req, RequestTimeoutException, Res, UseInterceptors } =
    await checkout.import<typeof Common>('@nestjs/common');
  const { NestFactory } = await checkout.import<typeof Core>('@nestjs/core');
  const { ExpressAdapter } = await checkout.import<typeof Express>('@nestjs/platform-express');
  const by = checkout.name;
  const timeLimit: Common.NestInterceptor = {
    intercept: (_, next) =>
      next.handle().pipe(timeout({ first: 100, with: () => throwError(() => new RequestTimeoutException()) })),
  };

  @Controller()
  class Payments {
    @Post(['pay', 'webhook'])
    @IdempotentHandler('pay')
    pay(@Res({ passthrough: true }) response: ServerResponse): object {
      response.setHeader('location', `/${by}`);
      return { by };
    }

    @Post('wrapped')
    @IdempotentHandler('wrapped')
    @UseInterceptors(envelope)
    wrapped(): object {
      return { by };
    }

    @Post('written')
    @IdempotentHandler('written')
    written(@Res({ passthrough: true }) response: { json(body: object): void }): void {
      response.json({ by });
    }

    @Post('upload')
    @IdempotentHandler('upload')
    async upload(@Req() request: IncomingMessage): Promise<object> {
      return { by, text: await text(request) };
    }

    @Post('slow')
    @UseInterceptors(timeLimit)
    @IdempotentHandler('slow')
    async slow(@Res({ passthrough: true }) response: ServerResponse): Promise<void> {
      await once(response, 'finish');
    }

    @Post('refund/:id')
    @Idempotent('refund:<id>')
    async refund(@Param('id') id: string): Promise<object> {
      return { by, id };
    }
  }

  @Module({ imports, controllers: [Payments] })
  class PaymentsModule {}

  const app = await NestFactory.create<Express.NestExpressApplication>(PaymentsModule, new ExpressAdapter(), {
    logger: false,
    abortOnError: false,
    forceCloseConnections: true,
    rawBody: true,
  });
  app.useBodyParser('raw').use('/webhook', readRawBody);
  await app.listen(0, '127.0.0.1');
  const url = await app.getUrl();
  return {
    locks: app.get(LockService),
    post: ({ path, key, type, body }) =>
      fetch(url + path, {
        method: 'POST',
        body,
        headers: { 'content-type': type, 'idempotency-key': key },
        signal: AbortSignal.timeout(15_000),
      }),
    close: () => app.close(),
  };
}
