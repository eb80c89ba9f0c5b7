import { describe, expect, test } from '@jest/globals';
import { Controller, Post, BadRequestException, HttpException, Res } from '@nestjs/common';
import { IdempotentHandler, LockArgumentError } from 'nestjs-redis-lock';
import { NestFixture, PLATFORMS, type Platform } from '../support/nest-fixture.js';
import type { TestResponse, TestServer } from '../support/test-server.js';
import { thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { Bank, PaymentController, KEY, replayedFields } from './payments.js';

describeWithRedis('@IdempotentHandler', () => {
  const fixture = NestFixture.use();

  async function start(platform: Platform): Promise<{ server: TestServer; bank: Bank }> {
    const server = await fixture.server({
      controllers: [PaymentController],
      providers: [Bank],
      platform,
    });
    return { server, bank: server.app.get(Bank) };
  }

  for (const platform of PLATFORMS) {
    test(`replays the status, headers and body of a repeated request on ${platform}, and charges once`, async () => {
      const [{ server, bank }, other] = [await start(platform), await start(platform)];
      const first = await server.post('/payments', { amount: 5 }, KEY);
      expect([first.status, first.json]).toEqual([202, { charge: 1, amount: 5, key: 'payments:1:8e03978e' }]);
      expect(first.headers.get('idempotency-replayed')).toBeNull();
      expect(first.headers.get('set-cookie')).toBe('charge=1');
      for (const each of [server, other.server]) {
        const again = await each.post('/payments', { amount: 5 }, KEY);
        expect(replayedFields(again)).toEqual(replayedFields(first));
        expect(again.headers.get('idempotency-replayed')).toBe('true');
        expect(again.headers.get('set-cookie')).toBeNull();
      }
      expect([bank.charges, other.bank.charges]).toEqual([1, 0]);
      expect((await server.post('/payments', { amount: 5 }, { ...KEY, 'idempotency-key': 'b' })).json).toMatchObject({
        charge: 2,
      });
    });

    test.each(['text', 'nothing', 'observable', 'redirect', 'enveloped', 'serialised-inside', 'stream'])(
      `replays the response of /%s on ${platform}`,
      async (route) => {
        const { server, bank } = await start(platform);
        const send = async (): Promise<TestResponse> =>
          server.get(`/${route}`, { method: 'POST', headers: KEY, redirect: 'manual' });
        const first = await send();
        expect(first.status).toBeLessThan(400);
        const again = await send();
        expect(replayedFields(again)).toEqual(replayedFields(first));
        expect(again.headers.get('idempotency-replayed')).toBe('true');
        expect(bank.charges).toBe(1);
      },
    );

    test(`responds with 422 to a different request with the same key on ${platform}`, async () => {
      const { server, bank } = await start(platform);
      await server.post('/payments', { amount: 5, note: { a: 1, b: 2 } }, KEY);
      const others = [
        await server.post('/payments', { amount: 6, note: { a: 1, b: 2 } }, KEY),
        await server.post('/payments', { amount: 5, note: { a: 1, b: '2' } }, KEY),
        await server.post('/payments?x=1', { amount: 5, note: { a: 1, b: 2 } }, KEY),
        await server.post('/waiting', { amount: 5, note: { a: 1, b: 2 } }, KEY),
        await server.get('/payments', { method: 'POST', headers: KEY }),
        await server.get('/search', { headers: KEY }),
      ];
      expect(others.map(({ status }) => status)).toEqual(others.map(() => 422));
      expect(others[0]?.json).toMatchObject({ statusCode: 422, error: 'IDEMPOTENCY_KEY_REUSED' });
      const reordered = await server.post('/payments', { note: { b: 2, a: 1 }, amount: 5 }, KEY);
      expect([reordered.status, reordered.headers.get('idempotency-replayed')]).toEqual([202, 'true']);
      expect(bank.charges).toBe(1);
    });

    test(`responds with 409 and Retry-After while the first request runs on ${platform}, and replays afterwards`, async () => {
      const [{ server, bank }, other] = [await start(platform), await start(platform)];
      const gate = deferred();
      bank.gate = gate;
      const first = server.post('/payments', {}, KEY);
      await waitFor(() => bank.charges === 1);
      for (const each of [server, other.server]) {
        const busy = await each.post('/payments', {}, KEY);
        expect([busy.status, busy.headers.get('retry-after')]).toEqual([409, '1']);
        expect(busy.json).toMatchObject({ statusCode: 409, error: 'IDEMPOTENCY_KEY_IN_FLIGHT' });
      }
      gate.resolve();
      expect((await first).status).toBe(202);
      expect(replayedFields(await other.server.post('/payments', {}, KEY))).toEqual(replayedFields(await first));
      expect(bank.charges + other.bank.charges).toBe(1);
    });

    test(`lets a second request wait for the first one's response with "wait" on ${platform}`, async () => {
      const { server, bank } = await start(platform);
      const gate = deferred();
      bank.gate = gate;
      const both = [server.post('/waiting', {}, KEY), server.post('/waiting', {}, KEY)];
      await waitFor(() => bank.charges === 1);
      gate.resolve();
      const responses = await Promise.all(both);
      expect(responses.map(({ status, json }) => [status, json])).toEqual(both.map(() => [201, { charge: 1 }]));
      expect(responses.filter(({ headers }) => headers.get('idempotency-replayed') === 'true')).toHaveLength(1);
    });

    test(`responds with 400 to a request without a key on ${platform}, unless the key is optional`, async () => {
      const { server, bank } = await start(platform);
      const user = { 'x-user-id': '1' };
      const withKey = (key: string): Record<string, string> => ({ ...user, 'idempotency-key': key });
      for (const headers of [user, withKey(''), withKey('x'.repeat(256))]) {
        expect((await server.post('/payments', {}, headers)).status).toBe(400);
      }
      expect((await server.post('/payments', {}, user)).json).toMatchObject({ error: 'IDEMPOTENCY_KEY_MISSING' });
      expect(bank.charges).toBe(0);
      for (const charge of [1, 2]) expect((await server.post('/optional')).json).toEqual({ charge });
      for (let times = 0; times < 2; times++)
        expect((await server.post('/optional', {}, KEY)).json).toEqual({ charge: 3 });
      expect((await server.post('/optional', {}, { 'idempotency-key': '' })).status).toBe(400);
      expect((await server.post('/payments', {}, withKey('x'.repeat(255)))).status).toBe(202);
    });

    test(`points a webhook without a key to @Idempotent in the log, once, on ${platform}`, async () => {
      @Controller()
      class Hooks {
        @Post('strict')
        @IdempotentHandler('strict')
        async strict(): Promise<void> {}

        @Post('lenient')
        @IdempotentHandler('lenient:<body.id>', { required: false })
        async lenient(): Promise<void> {}
      }
      const server = await fixture.server({ platform, controllers: [Hooks], lock: { warnings: 'throw' } });
      const statuses: number[] = [];
      for (const path of ['/strict', '/strict', '/lenient', '/lenient'])
        statuses.push((await server.post(path, { id: 1 })).status);
      expect(statuses).toEqual([400, 400, 201, 201]);
      expect(fixture.logs.of('warn')).toEqual(
        ['strict', 'lenient'].map((name) =>
          expect.stringMatching(`Hooks.${name}: .*If it's a webhook, use @Idempotent`),
        ),
      );
    });

    test(`keeps the responses of two accounts with the same key apart on ${platform}`, async () => {
      const { server } = await start(platform);
      const charge = async (user: string): Promise<unknown> =>
        (await server.post('/waiting', {}, { ...KEY, 'x-user-id': user })).json;
      expect([await charge('1'), await charge('2'), await charge('1')]).toEqual([
        { charge: 1 },
        { charge: 2 },
        { charge: 1 },
      ]);
      const tenant = async (name: string): Promise<unknown> =>
        (await server.post('/by-function', {}, { ...KEY, 'x-tenant': name })).json;
      expect(await tenant('acme')).toEqual({ charge: 3, key: 'tenant%3Aacme:8e03978e' });
      expect(await tenant('acme')).toEqual({ charge: 3, key: 'tenant%3Aacme:8e03978e' });
      expect(await tenant('acme:8e03978e')).toMatchObject({ charge: 4 });
      // The request fails if the user that the scope needs is missing.
      expect((await server.post('/waiting', {}, { 'idempotency-key': 'a' })).status).toBe(500);
    });

    test(`doesn't store a thrown error, a pipe's error or a status of 400 and above on ${platform}`, async () => {
      const { server, bank } = await start(platform);
      for (const [error, status] of [
        [new Error('a bug'), 500],
        [new BadRequestException(), 400],
        [new HttpException('declined', 402), 402],
      ] as const) {
        bank.fail = error;
        expect((await server.post('/payments', { amount: -1 }, KEY)).status).toBe(status);
      }
      bank.fail = undefined;
      // The client may correct its request and reuse the key.
      expect((await server.post('/payments', { amount: 1 }, KEY)).json).toMatchObject({ charge: 4 });
      const key = { ...KEY, 'idempotency-key': 'another' };
      expect((await server.post('/piped/x', {}, key)).status).toBe(400);
      expect((await server.post('/piped/7', {}, key)).json).toEqual({ charge: 5, id: 7 });
      bank.charges = 0;
      const statuses: number[] = [];
      for (let times = 0; times < 3; times++)
        statuses.push((await server.post('/refused', {}, { ...KEY, 'idempotency-key': 'c' })).status);
      expect(statuses).toEqual([402, 201, 201]);
      expect(bank.charges).toBe(2);
    });

    test(`responds with 500 and stores nothing if the lock is lost on ${platform}, so that a retry runs`, async () => {
      const { server } = await start(platform);
      expect((await server.post('/lost', {}, KEY)).status).toBe(500);
      for (let times = 0; times < 2; times++) expect((await server.post('/lost', {}, KEY)).json).toEqual({ charge: 2 });
    });

    test(`responds with the usual 429 if another lock in the handler is busy on ${platform}, and allows a retry`, async () => {
      const { server } = await start(platform);
      const held = await fixture.lockElsewhere('stock');
      expect((await server.post('/busy', {}, KEY)).json).toMatchObject({ statusCode: 429, error: 'LOCK_BUSY' });
      await held.release();
      expect((await server.post('/busy', {}, KEY)).json).toEqual({ charge: 1 });
    });

    test(`sends an oversized response once on ${platform}, and then responds with 409 without running again`, async () => {
      const { server, bank } = await start(platform);
      const small = await server.post('/small', {}, KEY);
      expect([small.status, small.json]).toEqual([201, { charge: 1, text: 'x'.repeat(1_000) }]);
      const again = await server.post('/small', {}, KEY);
      expect([again.status, again.headers.get('retry-after')]).toEqual([409, null]);
      expect(again.json).toMatchObject({ error: 'LOCK_ANSWER_NOT_KEPT' });
      expect(again.text).not.toContain('8e03978e');
      expect((await server.post('/small', { other: true }, KEY)).status).toBe(422);
      expect(fixture.logs.of('warn').join()).toMatch(/PaymentController\.small.*more than 1000 bytes/);
      expect(bank.charges).toBe(1);
    });

    test(`finishes the work and stores the response if the client disconnects on ${platform}`, async () => {
      const { server, bank } = await start(platform);
      const gate = deferred();
      bank.gate = gate;
      const init = { method: 'POST', headers: { ...KEY, 'content-type': 'application/json' }, body: '{"amount":5}' };
      const { client } = server.begin('/payments', init);
      await waitFor(() => bank.charges === 1);
      await server.abandon(client);
      gate.resolve();
      await waitFor(async () => (await server.post('/payments', { amount: 5 }, KEY)).status !== 409);
      const again = await server.post('/payments', { amount: 5 }, KEY);
      expect([again.status, again.headers.get('idempotency-replayed')]).toEqual([202, 'true']);
      expect(bank.charges).toBe(1);
    });
  }
});

describe('@IdempotentHandler when the class is defined', () => {
  const define = (scope: never, options: object = {}): unknown =>
    thrownBy(() => {
      class Bad {
        @IdempotentHandler(scope, options)
        async pay(): Promise<void> {}
      }
      return Bad;
    });

  test.each([
    ['no scope', undefined, {}, /the scope must identify who the responses belong to/],
    ['an empty scope', '', {}, /the scope must identify who the responses belong to/],
    ['an unknown request part', 'pay:<session.id>', {}, /<session\.id>.*user, params, query, body, headers/],
    ['required', 'pay', { required: 'no' }, /"required" must be true or false/],
    ['keep in seconds', 'pay', { keep: 86_400 }, /Write '86400s'/],
    ['keep', 'pay', { keep: 0 }, /"keep"/],
    ['an unknown option', 'pay', { header: 'X-Key' }, /unknown option "header"/],
    ['permits', 'pay', { permits: 2 }, /"permits"/],
  ])('rejects an invalid argument: %s', (_, scope, options, message) => {
    const error = define(scope as never, options);
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(/@IdempotentHandler on Bad\.pay/);
    expect((error as Error).message).toMatch(message);
  });

  test('rejects a handler that writes the response itself', () => {
    const error = thrownBy(() => {
      class Bad {
        @IdempotentHandler('pay')
        async pay(@Res() reply: unknown): Promise<boolean> {
          return reply === undefined;
        }
      }
      return Bad;
    });
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(
      /writes the response itself.*passthrough.*GraphQL resolver, use @Idempotent\./,
    );
  });
});
