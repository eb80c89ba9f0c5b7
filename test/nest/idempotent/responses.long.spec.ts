import type { ServerResponse } from 'node:http';
import { connect } from 'node:http2';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import fastifyCompress from '@fastify/compress';
import { describe, expect, test } from '@jest/globals';
import { ClassSerializerInterceptor, ConflictException, Render, StreamableFile, UseInterceptors } from '@nestjs/common';
import type { INestApplication, Type } from '@nestjs/common';
import type { NestExpressApplication } from '@nestjs/platform-express';
import { FastifyAdapter, type NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { Exclude } from 'class-transformer';
import compression from 'compression';
import { LockedHandler } from 'nestjs-redis-lock';
import { concat, finalize, from, map, NEVER, of, Subject, takeUntil } from 'rxjs';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';
import type { TestResponse, TestServer } from '../support/test-server.js';
import { oneRoute, piped, type Handler, type Reply } from './one-route.js';

class User {
  id = 1;
  @Exclude() passwordHash = 'hidden';

  toJSON(): object {
    return { id: this.id, passwordHash: this.passwordHash };
  }
}

const REQUEST = { method: 'POST', headers: { 'idempotency-key': 'k' }, redirect: 'manual' } as const;
const serialized = UseInterceptors(ClassSerializerInterceptor);
let count = 0;
const numbered = piped(map((data) => ({ data, count: count++ })));

const RESPONSES: [name: string, handler: Handler, around: MethodDecorator[], contains: string][] = [
  ['an entity under a serializer', () => new User(), [serialized], '{"id":1}'],
  ['a document with toJSON', () => ({ state: new User(), toJSON: () => ({ n: 5 }) }), [], '{"n":5}'],
  ['an envelope that differs each time', () => ({ n: 5 }), [numbered], '{"data":{"n":5},'],
  ['an envelope near maxBytes', () => 'x'.repeat(60_000), [numbered], '{"data":"xx'],
  ['a BigInt that an interceptor converts', () => 5n, [piped(map(String))], '5'],
  ['a route with another lock', () => new User(), [LockedHandler('other'), serialized], '{"id":1}'],
  ['a binary file', () => new StreamableFile(Buffer.from([97, 255, 0]), { disposition: 'attachment' }), [], 'a'],
  ['a stream', () => new StreamableFile(Readable.from(['a', 'b'])), [], 'ab'],
  ['a web Response', () => new Response('ab', { status: 202, headers: { 'x-own': '1' } }), [], 'ab'],
  ['reply.redirect()', (reply) => reply.status(302).redirect('/thanks'), [], ''],
  ['reply.send()', (reply) => void reply.send({ n: 5 }), [], '{"n":5}'],
  [
    'raw writes',
    (reply) =>
      void (reply.raw ?? (reply as unknown as ServerResponse)).writeHead(202, { 'X-Own': '1' }).end('6162', 'hex'),
    [],
    'ab',
  ],
];

async function whole(response: Response): Promise<{ status: number; headers: unknown; bytes: string }> {
  const headers = [...response.headers].filter(([name]) => !/^(?:date|idempotency|transfer|content-length)/.test(name));
  return { status: response.status, headers, bytes: Buffer.from(await response.arrayBuffer()).toString('latin1') };
}

describeWithRedis('The replay of @IdempotentHandler', () => {
  const fixture = NestFixture.use();
  const released = async (): Promise<unknown> => waitFor(async () => !(await fixture.isLocked('route:k')));
  const stored = async (): Promise<string | null> => fixture.redis.get(`${fixture.redisKey('route:k')}:answer`);
  const send = async (server: TestServer, headers: object = {}): Promise<TestResponse> =>
    server.get('/', { ...REQUEST, headers: { ...REQUEST.headers, ...headers } });

  const pairs = [
    ['Link', '<a>'],
    ['Set-Cookie', 'id=hidden'],
    ['link', '<b>'],
  ];

  test.each([
    ['a list of pairs', pairs],
    ['a flat list', pairs.flat()],
  ])('has every value but no cookie if writeHead gets %s', async (_, headers) => {
    const route = oneRoute((reply) => void reply.raw?.writeHead(201, headers).end('paid'));
    const { url } = await fixture.server({ controllers: [route], platform: 'fastify' });
    await whole(await fetch(url, REQUEST));
    await released();
    const again = await fetch(url, REQUEST);
    expect([again.status, again.headers.get('link'), await again.text()]).toEqual([201, '<a>, <b>', 'paid']);
    expect([route.runs, await stored()]).toEqual([1, expect.not.stringContaining('hidden')]);
  });

  describe.each(PLATFORMS)('on %s', (platform) => {
    const start = async (route: Type, configure: (app: INestApplication) => void = () => {}): Promise<TestServer> =>
      fixture.server({ controllers: [route], platform, configure });

    test.each(RESPONSES)('equals the first response for %s', async (_, handler, around, contains) => {
      const route = oneRoute(handler, around);
      const { url } = await start(route);
      const first = await whole(await fetch(url, REQUEST));
      expect(first.bytes).toContain(contains);
      const again = await fetch(url, REQUEST);
      expect(await whole(again)).toEqual(first);
      expect([again.headers.get('idempotency-replayed'), route.runs]).toEqual(['true', 1]);
      expect(await stored()).not.toContain('hidden');
      expect([await fixture.isLocked('other'), fixture.logs.of('error')]).toEqual([false, []]);
    });

    test('has the bytes that were sent, although the handler reuses its buffer', async () => {
      const route = oneRoute(async (reply) => {
        const raw = reply.raw ?? (reply as unknown as ServerResponse);
        const buffer = Buffer.alloc(2);
        for (const letter of 'ab') await new Promise((written) => raw.write(buffer.fill(letter), written));
        raw.end();
      });
      const server = await start(route);
      expect((await send(server)).text).toBe('aabb');
      await released();
      expect([(await send(server)).text, route.runs]).toEqual(['aabb', 1]);
    });

    test("doesn't delay a handler that responds and then keeps working", async () => {
      const gate = deferred();
      const server = await start(
        oneRoute(async (reply) => {
          reply.send('early');
          await gate.promise;
        }),
      );
      expect((await send(server)).text).toBe('early');
      gate.resolve();
      await released();
      expect((await send(server)).text).toBe('early');
    });

    test.each<[string, Handler]>([
      ['a value', () => ({})],
      ['a file', () => new StreamableFile(Buffer.from('a'))],
      ['a redirect', (reply) => reply.redirect('/thanks')],
    ])('is stored before the client has all of %s', async (_, handler) => {
      const server = await start(oneRoute(handler));
      const sockets: { bytesWritten: number }[] = [];
      server.app.getHttpServer().on('connection', (socket: { bytesWritten: number }) => sockets.push(socket));
      const written: unknown[] = [];
      server.locks.events.on('released', () => written.push(sockets[0]?.bytesWritten));
      await send(server);
      expect(written).toEqual([0]);
    });

    test('survives an interceptor that needs the class of the result', async () => {
      const server = await start(
        oneRoute(() => new Map([['id', 1]]), [piped(map((all: Map<string, number>) => [all.get('id')]))]),
      );
      await send(server);
      expect(await send(server)).toMatchObject({ status: 201, json: [1] });
    });

    test('is readable whichever encoding the first client accepted, and has the headers of its own request', async () => {
      const body = { text: 'x'.repeat(5_000) };
      const route = oneRoute(
        (reply) => {
          reply.header('X-Request-Id', '1').header('Set-Cookie', 'a=1');
          return body;
        },
        [numbered],
      );
      const server = await start(route, (app) => {
        app.enableCors({ origin: true });
        if (platform === 'express') app.use(compression());
        else void (app as NestFastifyApplication).register(fastifyCompress);
      });
      const first = await send(server, { 'accept-encoding': 'br', origin: 'one' });
      expect([first.headers.get('content-encoding'), first.headers.get('set-cookie')]).toEqual(['br', 'a=1']);
      expect((await send(server, { 'accept-encoding': 'gzip' })).text).toBe(first.text);
      const again = await send(server, { 'accept-encoding': 'identity', origin: 'two' });
      const names = ['content-encoding', 'set-cookie', 'x-request-id', 'access-control-allow-origin'];
      expect([again.text, ...names.map((name) => again.headers.get(name))]).toEqual([
        first.text,
        null,
        null,
        null,
        'two',
      ]);
    });

    test('returns the page that @Render produced', async () => {
      let pages = 0;
      const server = await start(
        oneRoute(() => ({ user: new User() }), [Render(import.meta.filename)]),
        (app) => {
          if (platform === 'express') {
            const engine = (_: string, __: object, done: (error: null, page: string) => void): void =>
              done(null, `page ${++pages}`);
            (app as NestExpressApplication).engine('ts', engine);
          } else {
            app
              .getHttpAdapter()
              .getInstance()
              .decorateReply('view', function (this: Reply) {
                this.send(`page ${++pages}`);
              });
          }
        },
      );
      expect([(await send(server)).text, (await send(server)).text, pages]).toEqual(['page 1', 'page 1', 1]);
    });

    test.each([
      ['plain data', { id: 1 }, 201],
      ['an entity', new User(), 409],
    ])("doesn't run the handler again after an interceptor failed on %s", async (_, value, status) => {
      let calls = 0;
      const failOnce = map((each) => {
        if (calls++ === 0) throw new Error('audit failed');
        return each;
      });
      const route = oneRoute(() => value, [serialized, piped(failOnce)]);
      const server = await start(route);
      expect([(await send(server)).status, (await send(server)).status, route.runs]).toEqual([500, status, 1]);
    });

    test("starts from the handler's own result after an interceptor changed it and failed", async () => {
      let calls = 0;
      const addFee = map((order: { total: number }) => {
        order.total += 5;
        if (calls++ === 0) throw new Error('audit failed');
        return order;
      });
      const route = oneRoute(() => ({ total: 100 }), [piped(addFee)]);
      const server = await start(route);
      expect((await send(server)).status).toBe(500);
      expect([(await send(server)).json, route.runs]).toEqual([{ total: 105 }, 1]);
    });

    test.each([
      [undefined, 201, 1],
      [402, 402, 2],
    ])(
      'respects the status (%s) set by a handler that an interceptor stopped waiting for',
      async (own, status, runs) => {
        const [gate, timeout] = [deferred(), new Subject<void>()];
        const route = oneRoute(
          async (reply) => {
            timeout.next();
            timeout.complete();
            await gate.promise;
            if (own) reply.status(own);
            return { id: 1 };
          },
          [piped(takeUntil(timeout))],
        );
        const server = await start(route);
        expect((await send(server)).status).toBe(500);
        gate.resolve();
        await released();
        expect([await send(server), route.runs]).toMatchObject([{ status, json: { id: 1 } }, runs]);
      },
    );

    test.each<[string, (gate: Promise<void>) => unknown]>([
      ['an entity', async (gate) => gate.then(() => new User())],
      ['an Observable', (gate) => from(gate.then(() => ({ id: 1 })))],
    ])('contains %s although the first client had disconnected', async (_, handler) => {
      const gate = deferred();
      const route = oneRoute(() => handler(gate.promise), [serialized]);
      const server = await start(route);
      const { client } = server.begin('/', REQUEST);
      await waitFor(() => route.runs === 1);
      await server.abandon(client);
      gate.resolve();
      await released();
      expect([(await send(server)).json, route.runs]).toEqual([{ id: 1 }, 1]);
    });

    test.each(['breaks', 'is abandoned', 'grows too large'])('is a 409 for a stream that %s', async (fate) => {
      const stream = new PassThrough();
      stream.write('half');
      const route = oneRoute(() => new StreamableFile(stream).setErrorHandler((_, response) => response.end()));
      const server = await start(route);
      const { client, response } = server.begin('/', REQUEST);
      const first = await response;
      if (fate === 'breaks') stream.destroy(new Error('disk'));
      else if (fate === 'is abandoned') await server.abandon(client);
      else {
        Readable.from(Array.from({ length: 100 }, () => 'x'.repeat(10_000))).pipe(stream);
        await first.text();
      }
      await released();
      expect([(await send(server)).json, route.runs]).toMatchObject([{ error: 'LOCK_ANSWER_NOT_KEPT' }, 1]);
    });

    test("ends the handler's Observable if an inner interceptor's promise rejects, and leaves the outcome unknown", async () => {
      const left = deferred();
      const rejecting = piped(map(async () => Promise.reject(new ConflictException())));
      const route = oneRoute(() => concat(of(1), NEVER).pipe(finalize(() => left.resolve())), [], [rejecting]);
      const server = await start(route);
      expect((await send(server)).status).toBe(409);
      await left.promise;
      await released();
      expect([(await send(server)).json, route.runs]).toMatchObject([{ error: 'IDEMPOTENCY_OUTCOME_UNKNOWN' }, 1]);
    });

    test('keeps the letters of a header that is not ASCII', async () => {
      const server = await start(oneRoute((reply) => (reply.header('X-Customer', 'Müller'), { id: 1 })));
      await send(server);
      expect((await send(server)).headers.get('x-customer')).toBe('Müller');
    });

    test('is not stored if the lock vanished unnoticed, but the client gets its response', async () => {
      const server = await start(oneRoute(async () => fixture.redis.del(fixture.redisKey('route:k'))));
      expect([(await send(server)).status, await stored()]).toEqual([201, null]);
    });
  });

  test('works over HTTP/2', async () => {
    const route = oneRoute(() => new User(), [numbered, serialized]);
    const module = await Test.createTestingModule({ imports: [fixture.lockModule()], controllers: [route] }).compile();
    const app = module.createNestApplication<NestFastifyApplication>(new FastifyAdapter({ http2: true }));
    fixture.closeLater(() => app.close());
    await app.listen(0, '127.0.0.1');
    const session = connect(await app.getUrl());
    fixture.closeLater(() => session.destroy());
    const overHttp2 = async (key: string): Promise<string> =>
      text(session.request({ ':method': 'POST', 'idempotency-key': key }).end());
    const first = await overHttp2('a');
    expect([await overHttp2('a'), route.runs]).toEqual([first, 1]);
  });
});
