import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { describe, expect, test } from '@jest/globals';
import { SetMetadata, VersioningType, type ExecutionContext } from '@nestjs/common';
import { APP_GUARD } from '@nestjs/core';
import { DocumentBuilder, SwaggerModule } from '@nestjs/swagger';
import { map, type Observable } from 'rxjs';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { RedisLockModule } from 'nestjs-redis-lock';
import { NestFixture, PLATFORMS, type ServerSetup } from '../nest/support/nest-fixture.js';
import type { TestResponse, TestServer } from '../nest/support/test-server.js';
import { rejection } from '../support/assertions/outcomes.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { ADMIN, AdminGuard, dashboard } from './support/dashboard-app.js';
import { PageStream } from './support/page-stream.js';

const SAME_ORIGIN = { 'sec-fetch-site': 'same-origin' };
const release = (key: string): object => ({ action: 'release', key });

describeWithRedis('The dashboard over HTTP', () => {
  const fixture = NestFixture.use();

  async function stream(server: TestServer, path: string, headers: Record<string, string> = {}): Promise<PageStream> {
    const opened = await PageStream.open(server.url + path, headers);
    fixture.closeLater(() => opened.close());
    return opened;
  }

  describe.each(PLATFORMS)('on %s', (platform) => {
    const places: [what: string, path: string, parts: Pick<ServerSetup, 'configure'>][] = [
      ['at its path', '/locks', {}],
      ['with a trailing slash', '/locks/', {}],
      ['under a global prefix', '/api/locks', { configure: (app) => void app.setGlobalPrefix('api') }],
      [
        'with a version',
        '/v1/locks',
        { configure: (app) => void app.enableVersioning({ type: VersioningType.URI, defaultVersion: '1' }) },
      ],
    ];

    test.each(places)('serves its files, its stream and its actions %s', async (_, path, parts) => {
      const server = await fixture.server({ platform, imports: [dashboard({ actions: true })], ...parts });
      const page = await server.get(path);
      expect([page.status, page.headers.get('content-type')]).toEqual([200, 'text/html; charset=utf-8']);
      const files = [...page.text.matchAll(/(?:src|href)="([^"]+)"/g)].map(([, url = '']) => url);
      expect(files.length).toBeGreaterThan(2);
      for (const file of files) {
        expect(file).toMatch(/^\?file=/);
        expect((await server.get(path + file.replaceAll('&amp;', '&'))).status).toBe(200);
      }
      await fixture.lockElsewhere('order:7');
      const live = await stream(server, `${path}?stream`);
      const found = await live.until('the lock appears', ({ locks }) =>
        locks?.changed.find(({ key }) => key === 'order:7'),
      );
      expect(found).toMatchObject({ template: 'order:<>', kind: 'lock', held: 1, waiting: 0, handedOff: false });
      const released = await server.post(path, release('order:7'), SAME_ORIGIN);
      expect([released.status, released.json]).toEqual([
        200,
        { released: [expect.objectContaining({ told: expect.any(Boolean) })], removed: [] },
      ]);
      await live.until('the lock is gone', ({ locks }) => locks?.gone.includes('order:7'));
      expect(await fixture.isLocked('order:7')).toBe(false);
    });

    test('rejects every request that its guards refuse', async () => {
      const server = await fixture.server({ platform, imports: [dashboard({ guards: [AdminGuard], actions: true })] });
      await fixture.lockElsewhere('order:7');
      const refused: TestResponse[] = [
        await server.get('/locks'),
        await server.get('/locks?file=page.js'),
        await server.get('/locks?stream'),
        await server.post('/locks', release('order:7'), SAME_ORIGIN),
      ];
      expect(refused.map(({ status }) => status)).toEqual([403, 403, 403, 403]);
      expect(await fixture.isLocked('order:7')).toBe(true);
      expect((await server.get('/locks', { headers: ADMIN })).status).toBe(200);
      expect((await server.post('/locks', release('order:7'), { ...ADMIN, ...SAME_ORIGIN })).status).toBe(200);
    });

    test.each(['getClass', 'getHandler'] as const)(
      'passes a global guard that reads %s, if its own "decorators" exempt it',
      async (where) => {
        const canActivate = (context: ExecutionContext): boolean => Reflect.hasMetadata('public', context[where]());
        const options = { guards: [AdminGuard], actions: true };
        const server = await fixture.server({
          platform,
          imports: [
            dashboard({ ...options, decorators: [SetMetadata('public', true)] }),
            dashboard({ ...options, path: 'other' }),
          ],
          providers: [{ provide: APP_GUARD, useValue: { canActivate } }],
        });
        const statuses = async (path: string, headers: Record<string, string>): Promise<number[]> => [
          (await server.get(path, { headers })).status,
          (await server.post(path, release('order:7'), { ...headers, ...SAME_ORIGIN })).status,
        ];
        expect(await statuses('/locks', ADMIN)).toEqual([200, 200]);
        expect(await statuses('/locks/', ADMIN)).toEqual([200, 200]);
        expect(await statuses('/locks', {})).toEqual([403, 403]);
        expect(await statuses('/other', ADMIN)).toEqual([403, 403]);
      },
    );

    test('accepts actions only from its own page, and only if they are enabled', async () => {
      const server = await fixture.server({
        platform,
        imports: [dashboard({ actions: true }), dashboard({ path: 'read-only' })],
      });
      await fixture.lockElsewhere('order:7');
      const { host } = new URL(server.url);
      const post = async (
        headers: Record<string, string>,
        path = '/locks',
        body = release('order:7'),
      ): Promise<number> => (await server.post(path, body, headers)).status;
      expect(await post({})).toBe(403);
      expect(await post({ 'sec-fetch-site': 'cross-site', origin: `http://${host}` })).toBe(403);
      expect(await post({ 'sec-fetch-site': 'same-site' })).toBe(403);
      expect(await post({ origin: 'http://evil.example' })).toBe(403);
      expect(await post({ origin: 'null' })).toBe(403);
      expect(await post(SAME_ORIGIN, '/read-only')).toBe(403);
      expect(await post({ ...SAME_ORIGIN, 'content-type': 'text/plain' })).toBe(415);
      expect(await post(SAME_ORIGIN, '/locks', { action: 'release' })).toBe(400);
      expect(await post(SAME_ORIGIN, '/locks', { action: 'drop', key: 'order:7' })).toBe(400);
      expect(await post(SAME_ORIGIN, '/locks', release(''))).toBe(400);
      expect((await server.get('/locks?action=release&key=order:7')).text).toContain('<html');
      expect(await fixture.isLocked('order:7')).toBe(true);
      expect(await post({ origin: 'https://admin.example', 'x-forwarded-host': 'admin.example' })).toBe(200);
      expect(await fixture.isLocked('order:7')).toBe(false);
    });

    test('closes with the application while pages are open', async () => {
      const server = await fixture.server({ platform, imports: [dashboard()] });
      const streams = await Promise.all(Array.from({ length: 5 }, async () => stream(server, '/locks?stream')));
      await Promise.all(streams.map(async (each) => each.until('the stream has started', ({ setup }) => setup)));
      await server.app.close();
      await Promise.all(streams.map(async (each) => each.ended));
      expect(streams.map(({ hasEnded }) => hasEnded)).toEqual(streams.map(() => true));
    });

    test('is not changed by interceptors of the application', async () => {
      const wrap = {
        intercept: (_: unknown, next: { handle(): Observable<unknown> }) =>
          next.handle().pipe(map((data) => ({ data }))),
      };
      const configure: ServerSetup['configure'] = (app) => void app.useGlobalInterceptors(wrap);
      const server = await fixture.server({ platform, imports: [dashboard()], configure });
      expect((await server.get('/locks')).text).toMatch(/^<!doctype html>/);
    });
  });

  test('writes nothing to an ended stream that a slow page has not read yet', async () => {
    const responses: ServerResponse[] = [];
    const errors: unknown[] = [];
    const configure: ServerSetup['configure'] = (app) =>
      void app.use((_: unknown, response: ServerResponse, next: () => void) => {
        responses.push(response.on('error', (error) => errors.push(error)));
        next();
      });
    const server = await fixture.server({ imports: [dashboard()], configure });
    await stream(server, '/locks?stream');
    const other = await stream(server, '/locks?stream');
    const [slow] = responses;
    // Simulates a network that accepts no more data.
    const take = (): void => {};
    Object.assign(slow?.socket ?? {}, { _write: take, _writev: take });
    slow?.end();
    await fixture.lockElsewhere('order:7');
    await other.until('the lock appears', ({ locks }) => locks?.changed.some(({ key }) => key === 'order:7'));
    expect([slow?.closed, errors]).toEqual([false, []]);
  });

  test('destroys a stream at shutdown if its page has stopped reading', async () => {
    let stalled!: ServerResponse;
    const configure: ServerSetup['configure'] = (app) =>
      void app.use((_: unknown, response: ServerResponse, next: () => void) => {
        stalled = response;
        next();
      });
    const server = await fixture.server({ imports: [dashboard()], configure });
    const page = await stream(server, '/locks?stream');
    Object.assign(stalled.socket ?? {}, { _write: () => {}, _writev: () => {} });
    stalled.write(`:${'x'.repeat(100_000)}\n\n`);
    await Promise.all([expect(page.ended).rejects.toThrow('terminated'), server.app.close()]);
    expect([stalled.destroyed, stalled.writableEnded]).toEqual([true, false]);
  });

  test('finds a lock by a key that is not in the URL, without a stream and on a read-only page', async () => {
    const server = await fixture.server({ imports: [dashboard()] });
    await fixture.lockElsewhere('订单:7');
    const find = async (key: string) => server.get('/locks?find', { headers: { 'x-lock-key': key } });
    expect((await find(encodeURIComponent('订单:7'))).json).toMatchObject({ key: '订单:7', held: 1 });
    for (const key of ['free', 'x'.repeat(2_000)]) expect(await find(key)).toMatchObject({ status: 200, text: 'null' });
    expect([(await find('%zz')).status, (await server.get('/locks?find')).status]).toEqual([400, 400]);
  });

  test('records who force-released a lock', async () => {
    const by = ({ headers }: { headers: Record<string, string> }): string => headers['x-user'] ?? 'nobody';
    const server = await fixture.server({ imports: [dashboard({ actions: true, by })] });
    await fixture.lockElsewhere('order:7');
    const forced = once(server.locks.events, 'forced');
    await server.post('/locks', release('order:7'), { ...SAME_ORIGIN, 'x-user': 'ada' });
    expect(await forced).toEqual([expect.objectContaining({ key: 'order:7', by: 'ada' })]);
  });

  test('removes a waiter, but leaves it the lock if it has acquired that in the meantime', async () => {
    const server = await fixture.server({ imports: [dashboard({ actions: true })] });
    const first = await fixture.lockElsewhere('order:7');
    const nextWaiter = async (): Promise<object> => {
      await waitFor(async () => (await server.locks.inspect('order:7')).waiting === 1);
      const { waiters } = await server.locks.inspect('order:7');
      return { ...release('order:7'), member: waiters[0]?.member, isWaiter: true };
    };
    const removed = rejection(server.locks.acquire('order:7', { wait: '1m' }));
    await server.post('/locks', await nextWaiter(), SAME_ORIGIN);
    expect(await removed).toMatchObject({ code: 'LOCK_BUSY' });

    const waiting = server.locks.acquire('order:7', { wait: '1m' });
    const removal = await nextWaiter();
    await first.release();
    await using second = await waiting;
    const { text } = await server.post('/locks', removal, SAME_ORIGIN);
    expect([JSON.parse(text), second.held]).toEqual([{ released: [], removed: [] }, true]);
  });

  test('does not appear in Swagger documents', async () => {
    const server = await fixture.server({ imports: [dashboard()] });
    const { paths } = SwaggerModule.createDocument(server.app, new DocumentBuilder().build());
    expect(paths).toEqual({});
  });
});

describe('The dashboard on Fastify', () => {
  test.each([{}, { ignoreTrailingSlash: true }, { ignoreDuplicateSlashes: true }])(
    'is served with and without a trailing slash, but not below its path, with %j',
    async (routerOptions) => {
      const imports = [RedisLockModule.forRoot({ store: 'memory' }), dashboard()];
      const module = await Test.createTestingModule({ imports }).compile();
      const app = module.createNestApplication(new FastifyAdapter({ routerOptions, forceCloseConnections: true }));
      await app.listen(0, '127.0.0.1');
      const url = await app.getUrl();
      const paths = ['/locks', '/locks/', '/locks/below', '/locks/below/?file=page.js', '/lock'];
      const statuses = await Promise.all(paths.map(async (path) => (await fetch(url + path)).status));
      await app.close();
      expect(statuses).toEqual([200, 200, 404, 404, 404]);
    },
  );
});
