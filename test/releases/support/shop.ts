import type { ServerResponse } from 'node:http';
import type * as Common from '@nestjs/common';
import type * as Core from '@nestjs/core';
import type * as Express from '@nestjs/platform-express';
import { map } from 'rxjs';
import type * as Dashboard from 'nestjs-redis-lock/dashboard';
import { deferred } from '../../support/time/wait-for.js';
import { LIBRARY } from './checkout.js';
import type { Version } from './versions.js';

export interface Shop {
  readonly url: string;
  /** The handler of `/idempotent-slow`, which waits for `finish`. */
  readonly slow: { readonly runs: number; finish(): void };
  post(path: string, headers?: Record<string, string>): Promise<Response>;
  close(): Promise<void>;
}

const envelope: Common.NestInterceptor = {
  intercept: (_, next) => next.handle().pipe(map((data: unknown) => ({ data }))),
};

/** Starts a Nest app on one version of the library and its own Nest. */
export async function startShop({ checkout, library, options, opened }: Version): Promise<Shop> {
  const { Body, Controller, Module, Param, Post, Res, UseInterceptors } =
    await checkout.import<typeof Common>('@nestjs/common');
  const { NestFactory } = await checkout.import<typeof Core>('@nestjs/core');
  const { CronLocked, FencedHandler, Idempotent, IdempotentHandler, LockDefaults, Locked, LockedHandler } = library;
  const finished = deferred<void>();
  const slow = { runs: 0, finish: () => finished.resolve() };

  @Controller()
  class Routes {
    @Post('locked/:id')
    @Locked('order:<id>:<body.user>', { minHold: '1m', wait: 0 })
    async locked(@Param('id') id: string, @Body() body: object): Promise<object> {
      return { id, body };
    }

    @Post('locked-handler/:id')
    @LockedHandler('order:<params.id>:<body.user>', { minHold: '1m', wait: 0 })
    lockedHandler(): void {}

    @Post('idempotent/:id')
    @Idempotent('payment:<id>')
    async idempotent(@Param('id') id: string): Promise<object> {
      return { id, by: checkout.name };
    }

    @Post('idempotent-handler/:id')
    @IdempotentHandler('payment:<body.user>')
    idempotentHandler(@Param('id') id: string, @Res({ passthrough: true }) response: ServerResponse): object {
      response.setHeader('location', `/${checkout.name}`);
      return { id, by: checkout.name };
    }

    @Post('idempotent-scope/:id')
    @IdempotentHandler(() => 'user:7')
    idempotentScope(@Param('id') id: string): object {
      return { id, by: checkout.name };
    }

    @Post('idempotent-envelope')
    @IdempotentHandler('envelope')
    @UseInterceptors(envelope)
    idempotentEnvelope(): object {
      return { by: checkout.name };
    }

    @Post('idempotent-written')
    @IdempotentHandler('written')
    idempotentWritten(@Res({ passthrough: true }) response: { json(body: object): void }): void {
      response.json({ by: checkout.name });
    }

    @Post('idempotent-slow')
    @IdempotentHandler('slow', { wait: '30s' })
    async idempotentSlow(): Promise<object> {
      slow.runs++;
      await finished.promise;
      return { by: checkout.name };
    }

    @Post('fenced/:id')
    @FencedHandler('stock:<params.id>')
    fenced(): void {}
  }

  @Controller('namespaced')
  @LockDefaults({ namespace: 'shop' })
  class Namespaced extends Routes {}

  @Controller()
  class Tasks {
    @Post('task')
    @CronLocked('report', { minHold: '1m' })
    async report(): Promise<string | undefined> {
      return 'ran';
    }
  }

  const { LockDashboardModule } = await checkout.import<typeof Dashboard>(`${LIBRARY}/dashboard`);
  const imports = [
    library.RedisLockModule.forRoot(options),
    LockDashboardModule.forRoot({ path: 'locks', insecure: true }),
  ];

  @Module({ imports, controllers: [Routes, Namespaced, Tasks] })
  class ShopModule {}

  const { ExpressAdapter } = await checkout.import<typeof Express>('@nestjs/platform-express');
  const app = await NestFactory.create(ShopModule, new ExpressAdapter(), {
    logger: false,
    abortOnError: false,
    forceCloseConnections: true,
  });
  opened.push(app);
  await app.listen(0, '127.0.0.1');
  const url = await app.getUrl();
  const body = JSON.stringify({ user: 'a:{b} 张', cents: 100 });
  return {
    url,
    slow,
    post: (path, headers) =>
      fetch(url + path, { method: 'POST', body, headers: { 'content-type': 'application/json', ...headers } }),
    close: () => app.close(),
  };
}
