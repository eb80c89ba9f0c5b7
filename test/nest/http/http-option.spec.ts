import { expect, test } from '@jest/globals';
import { Controller, Get, Param, Post } from '@nestjs/common';
import { currentLock, LockedHandler, LockHttpException, LockBusyError } from 'nestjs-redis-lock';
import { makeLost } from 'nestjs-redis-lock/testing';
import { rejection, timed } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';

@Controller()
class Vouchers {
  @Get('busy/:id')
  @LockedHandler('voucher:<params.id:int>', { wait: 0 })
  busy(@Param('id') id: string): string {
    return id;
  }

  @Get('patient/:id')
  @LockedHandler('voucher:<params.id:int>', { wait: 500 })
  patient(@Param('id') id: string): string {
    return id;
  }

  @Get('lost')
  @LockedHandler('lost')
  async lost(): Promise<string> {
    await makeLost(Vouchers.locks as never, currentLock().key);
    return 'lost';
  }

  @Get('wrong')
  @LockedHandler('voucher:<user.id>')
  wrong(): string {
    return 'wrong';
  }

  @Post('sent')
  @LockedHandler('voucher:<body.id>')
  sent(): string {
    return 'sent';
  }

  static locks: unknown;
}

describeWithRedis('The option http', () => {
  const fixture = NestFixture.use();

  test.each(PLATFORMS)('gives errors another status or message, on %s', async (platform) => {
    const server = await fixture.server({
      platform,
      controllers: [Vouchers],
      lock: {
        http: {
          LOCK_BUSY: { status: 409, message: 'Your order is on its way' },
          LOCK_TIMEOUT: { message: 'Ask again' },
          LOCK_LOST: { status: 503, message: 'Not sure whether it worked' },
          LOCK_ARGUMENT: { status: 422 },
        },
      },
    });
    Vouchers.locks = server.locks;
    // Behind a holder in its own process, a short wait times out however late Redis replies.
    await server.locks.acquire('voucher:7');
    const busy = await server.get('/busy/7');
    expect(busy.json).toEqual({ statusCode: 409, error: 'LOCK_BUSY', message: 'Your order is on its way' });
    expect(busy.status).toBe(409);
    const { result: late, ms } = await timed(async () => server.get('/patient/7'));
    expect(late.json).toEqual({ statusCode: 429, error: 'LOCK_TIMEOUT', message: 'Ask again' });
    // It's the time waited, rounded up: 1, unless the process has stalled.
    expect(late.headers.get('retry-after')).toMatch(/^[1-9]\d*$/);
    expect(Number(late.headers.get('retry-after'))).toBeLessThanOrEqual(Math.ceil(ms / 1_000));
    expect((await server.get('/lost')).json).toMatchObject({ statusCode: 503, error: 'LOCK_LOST' });
    expect((await server.get('/busy/x')).json).toMatchObject({
      statusCode: 422,
      message: 'Invalid lock key: check params.id:int',
    });
    expect((await server.get('/wrong')).status).toBe(500);
  });

  test.each<[unknown, RegExp]>([
    [null, /"http" must be .*\(got null\)/],
    ['never', /"http" must be .*\(got 'never'\)/],
    [{ LOCK_BUZY: {} }, /"http" must be keyed by LOCK_BUSY, .*\(got 'LOCK_BUZY'\)/],
    [{ LOCK_BUSY: 409 }, /"http\.LOCK_BUSY" must be \{ status, message \} \(got 409\)/],
    [{ LOCK_BUSY: { state: 409 } }, /"http\.LOCK_BUSY" must be .*\(got 'state'\)/],
    [{ LOCK_BUSY: { status: 200 } }, /"http\.LOCK_BUSY\.status" must be .*from 400 to 599 \(got 200\)/],
    [{ LOCK_BUSY: { status: '409' } }, /status" must be .*\(got '409'\)/],
    [{ LOCK_BUSY: { message: 7 } }, /message" must be a string \(got 7\)/],
  ])('rejects %j at startup', async (http, message) => {
    const error = await rejection(fixture.module({ lock: { http: http as boolean } }));
    expect(error).toMatchObject({ code: 'LOCK_ARGUMENT', message: expect.stringMatching(message) });
  });

  test.each(PLATFORMS)(
    'responds to a number that has lost precision with a 400 that suggests a string, on %s',
    async (platform) => {
      const server = await fixture.server({ platform, controllers: [Vouchers] });
      const init = { method: 'POST', headers: { 'content-type': 'application/json' } };
      const sent = async (id: string): Promise<object> => server.get('/sent', { ...init, body: `{"id":${id}}` });
      expect(await sent('9007199254740993')).toMatchObject({
        status: 400,
        json: {
          error: 'LOCK_ARGUMENT',
          message: 'Invalid lock key: check body.id (a number this large loses precision: send it as a string)',
        },
      });
      expect(await sent('"9007199254740993"')).toMatchObject({ status: 201 });
    },
  );

  test('a manually created LockHttpException has the status of its error', () => {
    const exception = new LockHttpException(new LockBusyError('k', 'held', undefined));
    expect(exception.getStatus()).toBe(429);
    expect(new LockHttpException(exception.cause as LockBusyError, { status: 423 }).getStatus()).toBe(423);
  });
});
