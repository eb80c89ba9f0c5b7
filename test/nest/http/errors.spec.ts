import { expect, test } from '@jest/globals';
import {
  Catch,
  Controller,
  Get,
  HttpException,
  Injectable,
  NotFoundException,
  Param,
  type ArgumentsHost,
  type ExceptionFilter,
  type INestApplication,
} from '@nestjs/common';
import {
  isLockError,
  Locked,
  LockedHandler,
  LockHttpException,
  LockLostError,
  LockService,
  type LockError,
} from 'nestjs-redis-lock';
import { freePort } from '../../../testkit/servers/index.ts';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred } from '../../support/time/wait-for.js';
import { locksOf, NestFixture, PLATFORMS, type ServerSetup } from '../support/nest-fixture.js';
import { ApplicationConfig } from '@nestjs/core';

const notFound = new NotFoundException('no such voucher');

@Injectable()
class Vouchers {
  leave = deferred();
  entered = deferred();

  @Locked('voucher:<id>', { wait: 0 })
  async busy(id: string): Promise<string> {
    return id;
  }

  @Locked('voucher:<id>', { wait: 1_100 })
  async patient(id: string): Promise<string> {
    return id;
  }

  @Locked('voucher:<id>')
  async missing(id: string): Promise<string> {
    throw id === '7' ? notFound : new Error('unexpected');
  }

  @Locked('voucher:<0.nothing>')
  async badArgument(id: string): Promise<string> {
    return id;
  }

  @Locked('voucher:<id>')
  async holds(id: string): Promise<string> {
    this.entered.resolve();
    await this.leave.promise;
    return id;
  }
}

@Controller()
class VoucherController {
  constructor(
    private readonly vouchers: Vouchers,
    private readonly locks: LockService,
  ) {}

  @Get(':method/:id')
  async call(@Param('method') method: string, @Param('id') id: string): Promise<string> {
    if (method === 'aborted') {
      await this.locks.run(`voucher:${id}`, () => id, { signal: AbortSignal.abort() });
    }
    return this.vouchers[method as 'busy'](id);
  }

  @Get('block/:method/:id/:cleanup')
  async block(@Param() { method, id, cleanup }: Record<'method' | 'id' | 'cleanup', string>): Promise<string> {
    await using stack = new AsyncDisposableStack();
    if (cleanup === 'fails') stack.defer(async () => Promise.reject(new Error('cleanup failed')));
    await this.locks.forceRelease(stack.use(await this.locks.acquire(['a', 'b'])).keys[0]!);
    await this.locks.forceRelease(stack.use(await this.locks.acquire('c')).key);
    return await this.call(method, id);
  }

  @Get('handler/:id/:nothing')
  @LockedHandler('voucher:<params.id:int>', { wait: 0 })
  async handler(): Promise<string> {
    return 'handled';
  }
}

/** What many applications have: it runs before any filter of a module. */
@Catch()
class CatchEverything implements ExceptionFilter {
  readonly caught: unknown[] = [];

  catch(exception: unknown, host: ArgumentsHost): void {
    this.caught.push(exception);
    const status = exception instanceof HttpException ? exception.getStatus() : 500;
    const body = exception instanceof HttpException ? exception.getResponse() : { statusCode: 500 };
    const response = host.switchToHttp().getResponse<{ status(code: number): { send(body: unknown): void } }>();
    response.status(status).send(body);
  }
}

describeWithRedis('Lock errors as HTTP responses', () => {
  const fixture = NestFixture.use();

  for (const platform of PLATFORMS) {
    const start = async (parts: Partial<ServerSetup> = {}) =>
      fixture.server({ controllers: [VoucherController], providers: [Vouchers], platform, ...parts });

    test(`a busy lock or a timeout is a 429 without the key on ${platform}, with Retry-After on a timeout`, async () => {
      const server = await start();
      await fixture.lockElsewhere('voucher:7');
      for (const route of ['busy/7', 'handler/7/x']) {
        const busy = await server.get(`/${route}`);
        expect([busy.status, busy.json]).toEqual([
          429,
          { statusCode: 429, error: 'LOCK_BUSY', message: 'System busy, please try later' },
        ]);
        expect(busy.headers.get('retry-after')).toBeNull();
      }
      const late = await server.get('/patient/7');
      expect([late.status, late.json]).toEqual([
        429,
        { statusCode: 429, error: 'LOCK_TIMEOUT', message: 'System busy, please try later' },
      ]);
      expect(late.headers.get('retry-after')).toMatch(/^[2-9]$/);
      expect(late.text).not.toContain('voucher');
    });

    test(`an unreachable Redis is a 503 without the key or the address on ${platform}`, async () => {
      const port = await freePort();
      const server = await start({
        lock: { connection: `redis://127.0.0.1:${port}`, commandTimeout: 100, wait: 200 },
      });
      for (const route of ['busy/7', 'patient/7', 'missing/7', 'handler/7/x']) {
        const { status, json, text } = await server.get(`/${route}`);
        expect([route, status, json]).toEqual([
          route,
          503,
          { statusCode: 503, error: 'LOCK_UNAVAILABLE', message: 'Service unavailable, please try later' },
        ]);
        expect(text).not.toMatch(new RegExp(`voucher:|${port}`));
      }
    });

    test(`an invalid value is a 400 on ${platform} if it came from the request, and otherwise a 500`, async () => {
      const server = await start();
      const fromRequest = await server.get('/handler/07/x');
      expect([fromRequest.status, fromRequest.json]).toEqual([
        400,
        { statusCode: 400, error: 'LOCK_ARGUMENT', message: expect.stringContaining('params.id:int') },
      ]);
      const ours = await server.get('/badArgument/7');
      expect([ours.status, ours.json]).toEqual([500, { statusCode: 500, message: 'Internal server error' }]);
      expect(fixture.logs.of('error').join()).toContain('Vouchers.badArgument');
    });

    test(`a lock lost during the handler is a 500 on ${platform}, and is logged like any unexpected error`, async () => {
      const server = await start();
      const vouchers = server.app.get(Vouchers);
      const answer = server.get('/holds/7');
      await vouchers.entered.promise;
      await fixture.redis.del(fixture.redisKey('voucher:7'));
      vouchers.leave.resolve();
      expect([(await answer).status, (await answer).json]).toEqual([
        500,
        { statusCode: 500, message: 'Internal server error' },
      ]);
      expect(fixture.logs.of('error').join()).toMatch(/Lock "voucher:7".*was lost/);
    });

    test(`a block's error keeps its status on ${platform}, if only lost locks have failed its cleanup`, async () => {
      const server = await start();
      await fixture.lockElsewhere('voucher:8');
      const statuses = [];
      for (const route of ['missing/7/works', 'busy/8/works', 'missing/7/fails'])
        statuses.push((await server.get(`/block/${route}`)).status);
      expect(statuses).toEqual([404, 429, 500]);
    });

    test(`a locked method's NotFoundException is a 404 on ${platform}, and the filter gets the same object`, async () => {
      const filter = new CatchEverything();
      const server = await start({ configure: (app) => void app.useGlobalFilters(filter) });
      const { status, json } = await server.get('/missing/7');
      expect([status, json]).toEqual([404, { statusCode: 404, error: 'Not Found', message: 'no such voucher' }]);
      expect(filter.caught).toHaveLength(1);
      expect(filter.caught[0]).toBe(notFound);
      await fixture.expectNothingLocked();
    });

    test(`a catch-all filter on ${platform} gets an HttpException with the status, and the LockError as its cause`, async () => {
      const filter = new CatchEverything();
      const server = await start({ configure: (app) => void app.useGlobalFilters(filter) });
      await fixture.lockElsewhere('voucher:7');
      expect((await server.get('/busy/7')).status).toBe(429);
      expect((await server.get('/handler/x/x')).status).toBe(400);
      expect((await server.get('/aborted/7')).status).toBe(499);
      expect((await server.get('/badArgument/7')).status).toBe(500);
      const [busy, bad, aborted, ours] = filter.caught as [HttpException, HttpException, HttpException, LockError];
      expect([busy, bad, aborted].every((exception) => exception instanceof LockHttpException)).toBe(true);
      expect([busy, bad, aborted].map(({ cause }) => (cause as LockError).code)).toEqual([
        'LOCK_BUSY',
        'LOCK_ARGUMENT',
        'LOCK_ABORTED',
      ]);
      expect(ours).toMatchObject({ code: 'LOCK_ARGUMENT', httpStatus: 500 });
    });

    test(`errors pass unchanged with http: false on ${platform}`, async () => {
      const filter = new CatchEverything();
      const configure = (app: INestApplication): void => void app.useGlobalFilters(filter);
      const server = await start({ configure, lock: { http: false } });
      expect(server.app.get(ApplicationConfig).getGlobalInterceptors()).toEqual([]);
      await fixture.lockElsewhere('voucher:7');
      expect((await server.get('/busy/7')).status).toBe(500);
      expect((await server.get('/handler/7/x')).status).toBe(500);
      expect(filter.caught.map((error) => isLockError(error) && error.code)).toEqual(['LOCK_BUSY', 'LOCK_BUSY']);
    });

    test(`a new request during the shutdown gets a 503 on ${platform}`, async () => {
      const server = await start({ lock: { shutdown: { drain: '20s' } } });
      const vouchers = server.app.get(Vouchers);
      const running = server.get('/holds/7');
      await vouchers.entered.promise;
      const draining = server.locks.drain();
      const { status, json } = await server.get('/busy/8');
      expect([status, json]).toEqual([
        503,
        { statusCode: 503, error: 'LOCK_SHUTDOWN', message: 'Service unavailable, please try later' },
      ]);
      vouchers.leave.resolve();
      expect((await running).status).toBe(200);
      await draining;
    });
  }

  test('errors pass unchanged outside HTTP', async () => {
    const app = await fixture.module({ providers: [Vouchers] });
    await fixture.lockElsewhere('voucher:7');
    expect(await rejection(app.get(Vouchers).busy('7'))).toMatchObject({ code: 'LOCK_BUSY', key: 'voucher:7' });
    expect(await rejection(app.get(Vouchers).badArgument('7'))).toMatchObject({ code: 'LOCK_ARGUMENT' });
    expect(await rejection(app.get(Vouchers).missing('8'))).toEqual(new Error('unexpected'));

    const holding = rejection(app.get(Vouchers).holds('9'));
    await app.get(Vouchers).entered.promise;
    await fixture.redis.del(fixture.redisKey('voucher:9'));
    app.get(Vouchers).leave.resolve();
    expect(await holding).toBeInstanceOf(LockLostError);
    expect(locksOf(app)).toBeInstanceOf(LockService);
  });

  test("a locked method's caller gets the same object that it threw, even if it isn't an Error", async () => {
    @Injectable()
    class Throws {
      @Locked('x')
      async throws(what: unknown): Promise<never> {
        throw what;
      }
    }
    const service = (await fixture.module({ providers: [Throws] })).get(Throws);
    for (const what of [notFound, new TypeError('x'), 'a text', undefined, 0]) {
      expect(await rejection(service.throws(what))).toBe(what);
    }
    await fixture.expectNothingLocked();
  });
});
