import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import { deflateRawSync, gzipSync } from 'node:zlib';
import { describe, expect, test } from '@jest/globals';
import { StreamableFile, type Type } from '@nestjs/common';
import { concat, concatWith, defaultIfEmpty, defer, map, pipe, Subject, takeUntil } from 'rxjs';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';
import type { TestResponse } from '../support/test-server.js';
import { oneRoute, piped, type Handler } from './one-route.js';

const MAX_BYTES = 65_536;

class Entity {
  id = 1;
}

const BODIES: [string, Handler][] = [
  ['plain data', () => ({ id: 1 })],
  ['text', () => 'a'],
  ['nothing', () => undefined],
  ['an entity', () => new Entity()],
  ['a file', () => new StreamableFile(Buffer.from([255]))],
  ['a stream', () => new StreamableFile(Readable.from(['a', 'b']))],
  ['reply.send()', (reply) => void reply.send({ id: 1 })],
];

const OWN = ['location', 'x-author', 'x-next-page-token'];
const CREDENTIALS = [
  'authorization',
  'x-auth',
  'x-access-token',
  'x-session-id',
  'x-api-key',
  'set-cookie',
  'cookie',
  'x-access-key',
  'x-authkey',
  'x_auth_user',
  'x-sessid',
  'x-otp',
];

describeWithRedis('A response stored by @IdempotentHandler', () => {
  const fixture = NestFixture.use();
  const stored = async (): Promise<string> => (await fixture.redis.get(`${fixture.redisKey('route:k')}:answer`)) ?? '';
  const released = async (): Promise<unknown> => waitFor(async () => !(await fixture.isLocked('route:k')));

  describe.each(PLATFORMS)('on %s', (platform) => {
    const start = async (route: Type): Promise<() => Promise<TestResponse>> => {
      const server = await fixture.server({ controllers: [route], platform });
      return async () => {
        await released();
        return server.post('/', {}, { 'idempotency-key': 'k' });
      };
    };

    describe.each<[string, Buffer]>([
      ['letters', Buffer.from('a')],
      ['quotes', Buffer.from('"')],
      ['control characters', Buffer.from([1])],
      ['binary data', Buffer.from([255])],
    ])('with a body of %s', (_, byte) => {
      const file = (size: number): Type => oneRoute(() => new StreamableFile(Buffer.alloc(size, byte)));

      test('is replayed up to maxBytes, and takes about twice that at most', async () => {
        const send = await start(file(MAX_BYTES));
        const { text } = await send();
        expect(await send()).toMatchObject({ status: 201, text });
        expect(Buffer.byteLength(await stored())).toBeLessThan(2 * MAX_BYTES + 1_000);
      });

      test('gives a retry a 409 if it is one byte over maxBytes', async () => {
        const send = await start(file(MAX_BYTES + 1));
        expect([(await send()).status, (await send()).status]).toEqual([201, 409]);
      });
    });

    test.each([
      [0, 201],
      [1, 409],
    ])('with a small result in an envelope of maxBytes + %i, a retry gets a %i', async (extra, status) => {
      const padding = MAX_BYTES + extra - JSON.stringify({ data: 1, receipt: '' }).length;
      const envelope = piped(map((data) => ({ data, receipt: randomUUID().padEnd(padding) })));
      const send = await start(oneRoute(() => 1, [envelope]));
      const [first, again] = [await send(), await send()];
      expect([first.status, again.status, again.text === first.text]).toEqual([201, status, status === 201]);
    });

    test("is replayed if it is small, even though the handler's result exceeds maxBytes", async () => {
      const summary = piped(map(() => ({ receipt: randomUUID() })));
      const send = await start(oneRoute(() => 'x'.repeat(10 * MAX_BYTES), [summary]));
      const { text } = await send();
      expect(await send()).toMatchObject({ status: 201, text });
    });

    test('is the fallback that an interceptor sent instead of waiting', async () => {
      const [gate, timeout] = [deferred(), new Subject<void>()];
      const fallback = piped(pipe(takeUntil(timeout), defaultIfEmpty({ pending: true })));
      const slow = async (): Promise<object> => {
        timeout.next();
        await gate.promise;
        return { id: 1 };
      };
      const send = await start(oneRoute(slow, [fallback]));
      expect((await send()).json).toEqual({ pending: true });
      gate.resolve();
      expect(await send()).toMatchObject({ status: 201, json: { pending: true } });
    });

    test('is the fallback even if that is ready only after the handler has returned', async () => {
      const [returned, timeout] = [deferred(), new Subject<void>()];
      const late = async (): Promise<object> => {
        await returned.promise;
        // Long enough that a record that didn't wait for the response would have been stored.
        for (let trip = 0; trip < 20; trip++) await stored();
        return { pending: true };
      };
      const fallback = piped(pipe(takeUntil(timeout), concatWith(defer(late))));
      const slow = (): object => {
        timeout.next();
        returned.resolve();
        return { id: 1 };
      };
      const send = await start(oneRoute(slow, [fallback]));
      expect([(await send()).json, (await send()).json]).toEqual([{ pending: true }, { pending: true }]);
    });

    test('has the result of the first attempt if an interceptor times out and retries', async () => {
      const timeout = new Subject<void>();
      const again = piped((attempt) => concat(attempt.pipe(takeUntil(timeout)), attempt));
      let runs = 0;
      const slow = (): object => {
        timeout.next();
        return { id: ++runs };
      };
      const send = await start(oneRoute(slow, [again]));
      expect([(await send()).json, (await send()).json]).toEqual([{ id: 1 }, { id: 1 }]);
    });

    test.each([
      ['an empty body', 204, 'gzip', Buffer.alloc(0), ''],
      ['deflate without its wrapper', 201, 'deflate', deflateRawSync('abc'), 'abc'],
    ])("is replayed unchanged if it can't be decompressed: %s", async (_, status, encoding, bytes, text) => {
      const send = await start(
        oneRoute((reply) => {
          reply.status(status);
          reply.header('content-encoding', encoding);
          return new StreamableFile(bytes);
        }),
      );
      expect([await send(), await send()]).toMatchObject([
        { status, text },
        { status, text },
      ]);
      expect(fixture.logs.of('warn')).toEqual([]);
    });

    test('loses the digests of its compressed bytes', async () => {
      const digests = ['content-digest', 'repr-digest', 'digest', 'content-md5'];
      const send = await start(
        oneRoute((reply) => {
          for (const name of digests) reply.header(name, 'of the gzip');
          reply.header('content-encoding', 'gzip');
          return new StreamableFile(gzipSync('abc'));
        }),
      );
      const seen = ({ text, headers }: TestResponse): string[] => [
        text,
        ...digests.filter((name) => headers.has(name)),
      ];
      expect([seen(await send()), seen(await send())]).toEqual([['abc', ...digests], ['abc']]);
    });

    test.each(BODIES)("has the handler's headers but not its credentials, with %s", async (_, body) => {
      const send = await start(
        oneRoute((reply, request) => {
          for (const name of OWN) reply.header(name, 'own');
          for (const name of CREDENTIALS) reply.header(name, 'hidden');
          return body(reply, request);
        }),
      );
      const present = ({ headers }: TestResponse): string[] =>
        [...OWN, ...CREDENTIALS].filter((name) => headers.has(name));
      expect([present(await send()), present(await send())]).toEqual([[...OWN, ...CREDENTIALS], OWN]);
      expect(await stored()).not.toContain('hidden');
      expect(fixture.logs.of('warn')).toEqual([]);
    });
  });
});
