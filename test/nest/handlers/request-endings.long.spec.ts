import { EventEmitter } from 'node:events';
import { Readable, type Writable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { applyDecorators, Controller, Get, GoneException, Res, StreamableFile, UseGuards } from '@nestjs/common';
import type { ExecutionContext } from '@nestjs/common';
import { ExternalContextCreator } from '@nestjs/core';
import { IdempotentHandler, Locked, LockedHandler } from 'nestjs-redis-lock';
import { finalize } from 'rxjs';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { NestFixture } from '../support/nest-fixture.js';
import { CONNECTED, SERVINGS } from './servings.js';

const KEY = 'report:1';

/** Wraps a handler in a function with another name. */
const Wrapped: MethodDecorator = (_target, _name, descriptor: PropertyDescriptor) => {
  const inner = descriptor.value;
  descriptor.value = function wrapper(...args: unknown[]) {
    return inner.apply(this, args);
  };
};

const DECORATORS = {
  none: applyDecorators(),
  '@Locked': Locked(KEY) as MethodDecorator,
  '@LockedHandler': LockedHandler(KEY, { wait: '1m' }),
  '@LockedHandler with wait: 0': LockedHandler(KEY, { wait: 0 }),
  '@LockedHandler over a wrapper': applyDecorators(Wrapped, LockedHandler(KEY)),
  '@IdempotentHandler': IdempotentHandler('report', { wait: '1m' }),
};

type Stage = 'guard' | 'handler' | 'body';
type Act = (
  response: Writable & { send(body: string): unknown; raw?: Writable },
  inBody: () => Promise<void>,
) => unknown;

async function* chunks(inBody: () => Promise<void>) {
  yield 're';
  await inBody();
  yield 'port';
}

const COMPLETE_ACTS = {
  'returns a value': () => 'report',
  throws: () => Promise.reject(new GoneException({})),
  'returns a file': (_, inBody) => new StreamableFile(Readable.from(chunks(inBody)), { type: 'text/plain', length: 6 }),
  'sends with @Res()': (response) => void response.send('report'),
  'sends with @Res() and goes on': async (response) => {
    response.send('report');
    await setImmediate();
  },
  'sends later with @Res()': (response, inBody) => void inBody().then(() => void response.send('report')),
} satisfies Record<string, Act>;

const ACTS = {
  ...COMPLETE_ACTS,
  'writes more to @Res() than is read': async (response, inBody) => {
    (response.raw ?? response).write(Buffer.alloc(1_000_000));
    await inBody();
  },
} satisfies Record<string, Act>;

type Cell = [keyof typeof DECORATORS, keyof typeof ACTS];

const CELLS = ['@Locked', '@LockedHandler', '@IdempotentHandler']
  .flatMap((decorator) => Object.keys(COMPLETE_ACTS).map((act) => [decorator, act] as Cell))
  .filter(([decorator, act]) => !(decorator === '@IdempotentHandler' && act.includes('@Res')))
  .concat([['@LockedHandler over a wrapper', 'sends later with @Res()']]);

describeWithRedis('The end of a request', () => {
  const fixture = NestFixture.use();

  /** Starts an app with one route, and sends a request, whose client leaves at the given stage. */
  async function play(serving: string, [decorator, act]: Cell, leaveAt?: Stage) {
    const { send, ...setup } = SERVINGS[serving]!;
    const [first, closed, handled] = [deferred(), deferred(), deferred()];
    /** Whether the key was locked, for each stage that the request reached. */
    const held: Partial<Record<Stage, boolean>> = {};
    const leave = async () => {
      sent.leave?.();
      await closed.promise;
    };
    const reach = async (stage: Stage) => {
      if (stage === leaveAt) await leave();
      // A release that is too early gets to Redis before this question, which takes the same connection.
      await setImmediate();
      // Nothing waits for the body of a client that leaves, so the app may be closed by now.
      if (leaveAt && stage === 'body') return;
      held[stage] = await server.locks.isLocked(KEY);
    };
    const canActivate = async (context: ExecutionContext) => {
      const request = context.switchToHttp().getRequest();
      const { stream, socket } = request.raw ?? request;
      if (serving in CONNECTED) ((stream ?? socket) as EventEmitter).once('close', closed.resolve);
      if (leaveAt === 'guard') await leave();
      return true;
    };

    @Controller()
    class Reports {
      @Get('first')
      async first() {
        await first.promise;
      }

      @Get('report')
      @UseGuards({ canActivate })
      @(DECORATORS[decorator])
      async report(@Res({ passthrough: !act.includes('@Res') }) response: Parameters<Act>[0]) {
        await reach('handler');
        return ACTS[act](response, async () => reach('body'));
      }
    }
    const server = await fixture.server({
      ...setup,
      controllers: [Reports],
      configure: (app) =>
        app.useGlobalInterceptors({ intercept: (_, next) => next.handle().pipe(finalize(handled.resolve)) }),
    });
    const sent = send(server, '/report');
    sent.answer.catch(() => undefined);
    fixture.closeLater(first.resolve);
    const answer = async () => {
      await handled.promise;
      first.resolve();
      return sent.answer;
    };
    const freed = async () => waitFor(async () => !(await fixture.isLocked(KEY)), { timeoutMs: 10_000 });
    return { held, handled: handled.promise, answer, leave, freed, repeat: async () => send(server, '/report').answer };
  }

  describe.each(Object.keys(SERVINGS))('on %s', (serving) => {
    test.each(CELLS)('frees the key of %s, which %s, and changes no response', async (decorator, act) => {
      const control = await play(serving, ['none', act]);
      const expected = await control.answer();
      expect(expected).toBe(act === 'throws' ? '410 {}' : '200 report');

      const { held, answer, freed, repeat } = await play(serving, [decorator, act]);
      expect(await answer()).toBe(expected);
      expect(held).toEqual({ handler: true, ...('body' in control.held && { body: decorator !== '@Locked' }) });
      await freed();
      expect(await repeat()).toBe(expected);
      await freed();
    });

    test('lets the next request in at once, even with wait: 0', async () => {
      const { answer, repeat } = await play(serving, ['@LockedHandler with wait: 0', 'sends later with @Res()']);
      expect([await answer(), await repeat(), await repeat()]).toEqual(Array(3).fill('200 report'));
    });
  });

  describe.each(Object.keys(CONNECTED))('on %s, if the client leaves', (serving) => {
    test.each<[Stage, ...Cell]>([
      ['handler', '@Locked', 'sends with @Res()'],
      ['handler', '@LockedHandler', 'sends with @Res()'],
      ['handler', '@LockedHandler', 'returns a file'],
      ['handler', '@IdempotentHandler', 'returns a file'],
      ['body', '@LockedHandler', 'sends later with @Res()'],
      ['body', '@LockedHandler', 'returns a file'],
      ['body', '@LockedHandler', 'writes more to @Res() than is read'],
      ['body', '@IdempotentHandler', 'returns a file'],
    ])('during the %s, frees the key of %s, which %s', async (stage, decorator, act) => {
      const control = await play(serving, ['none', act], stage);
      await control.handled;
      const { held, handled, freed } = await play(serving, [decorator, act], stage);
      await handled;
      expect([control.held.handler, held.handler]).toEqual([false, true]);
      await freed();
    });

    describe.each(['@LockedHandler', '@IdempotentHandler'] as const)('%s skips its handler', (decorator) => {
      test('after a guard', async () => {
        const control = await play(serving, ['none', 'returns a value'], 'guard');
        const { held, handled } = await play(serving, [decorator, 'returns a value'], 'guard');
        await Promise.all([control.handled, handled]);
        expect([control.held, held]).toEqual([{ handler: false }, {}]);
        await fixture.expectNothingLocked();
      });

      test('and stops waiting for the lock', async () => {
        const elsewhere = await fixture.lockElsewhere(KEY);
        const { held, handled, leave } = await play(serving, [decorator, 'returns a value']);
        await waitFor(async () => fixture.redis.exists(`${fixture.redisKey(KEY)}:queue`));
        await leave();
        await elsewhere.release();
        await handled;
        expect(held).toEqual({});
        await fixture.expectNothingLocked();
      });
    });
  });

  test('frees the key of an @IdempotentHandler whose hand-made response never ends', async () => {
    @Controller()
    class Reports {
      runs = 0;

      @IdempotentHandler('report', { wait: '10s' })
      async report() {
        return ++this.runs;
      }
    }
    const app = await fixture.module({ controllers: [Reports] });
    const [reports, name] = [app.get(Reports), 'report' as const];
    const call = async () => {
      const req = { method: 'POST', url: '/', headers: { 'idempotency-key': '1' }, body: {} };
      const methods = { getHeaders: () => ({}), header() {}, status() {} };
      const response = Object.assign(new EventEmitter(), { req, statusCode: 201, ...methods });
      return app.get(ExternalContextCreator).create(reports, reports[name], name)(req, response);
    };
    expect([await call(), await call()]).toEqual([1, 1]);
  });
});
