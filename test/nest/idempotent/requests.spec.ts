import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { request as httpRequest } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Writable, type Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import multipart from '@fastify/multipart';
import { describe, expect, test } from '@jest/globals';
import { UseInterceptors, type INestApplication } from '@nestjs/common';
import * as express from '@nestjs/platform-express';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import * as fastify from '@nestjs/platform-fastify/multipart';
import { retry } from 'rxjs';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, PLATFORMS, type ModuleSetup } from '../support/nest-fixture.js';
import type { TestResponse, TestServer } from '../support/test-server.js';
import { oneRoute, piped } from './one-route.js';

type Body = string | FormData | URLSearchParams | Blob;

function form(content: string, note = 'a'): FormData {
  const data = new FormData();
  data.set('note', note);
  data.set('file', new Blob(['x'.repeat(200_000), content]), 'file.txt');
  return data;
}

async function send(server: TestServer, body: Body): Promise<TestResponse> {
  return server.get('/', { method: 'POST', body, headers: { 'idempotency-key': 'k' } });
}

describeWithRedis('@IdempotentHandler, when it identifies a request', () => {
  const fixture = NestFixture.use();
  const warnings = (): string[] => fixture.logs.of('warn').filter((line) => line.includes('@IdempotentHandler'));

  /** Expects a replay for the same body and a 422 for a different one. Returns the text of the first response. */
  async function expectCompared(server: TestServer, bodyOf: (content: string) => Body): Promise<string> {
    const responses: TestResponse[] = [];
    for (const content of ['1', '1', '2']) responses.push(await send(server, bodyOf(content)));
    expect(responses.map(({ status }) => status)).toEqual([201, 201, 422]);
    expect([responses[1]?.headers.get('idempotency-replayed'), warnings()]).toEqual(['true', []]);
    return responses[0]!.text;
  }

  describe.each(PLATFORMS)('on %s', (platform) => {
    test.each<[string, (content: string) => Body]>([
      ['text', (content) => content],
      ['a form', (content) => new URLSearchParams({ content })],
      [
        '20,000 nested arrays',
        (content) => new Blob(['['.repeat(20_000), content, ']'.repeat(20_000)], { type: 'application/json' }),
      ],
    ])('compares %s', async (_, bodyOf) => {
      expect(
        await expectCompared(await fixture.server({ platform, controllers: [oneRoute(() => 'done')] }), bodyOf),
      ).toBe('done');
    });

    test('compares a body that the handler reads itself', async () => {
      const route = oneRoute(async (_, request) => text((request['raw'] ?? request) as Readable));
      const configure = (app: INestApplication): void => {
        if (platform === 'fastify')
          app
            .getHttpAdapter()
            .getInstance()
            .addContentTypeParser('text/csv', async (_: unknown, stream: unknown) => stream);
      };
      const server = await fixture.server({ platform, controllers: [route], configure });
      expect(await expectCompared(server, (content) => new Blob([content], { type: 'text/csv' }))).toBe('1');
    });

    test.each([
      ['memory', 'above'],
      ['memory', 'below'],
      ['disk', 'above'],
      ['disk', 'below'],
    ])('compares uploads to %s with the interceptor %s', async (storage, order) => {
      const dest = mkdtempSync(join(tmpdir(), 'uploads-'));
      fixture.closeLater(() => rmSync(dest, { recursive: true }));
      const upload = [
        UseInterceptors({ express, fastify }[platform].FileInterceptor('file', storage === 'disk' ? { dest } : {})),
      ];
      const route = oneRoute(
        (_, { file }) => (file as { size: number }).size,
        order === 'below' ? upload : [],
        order === 'above' ? upload : [],
      );
      const server = await fixture.server({ platform, controllers: [route] });
      expect(await expectCompared(server, form)).toBe('200001');
      expect((await send(server, form('1', 'another note'))).status).toBe(422);
    });

    test('reads the key with or without quotes', async () => {
      const route = oneRoute((): number => route.runs);
      const server = await fixture.server({ platform, controllers: [route] });
      const post = async (key: string): Promise<TestResponse> => server.post('/', {}, { 'idempotency-key': key });
      const long = 'x'.repeat(255);
      const runs: unknown[] = [];
      for (const key of ['"a"', 'a', '"a";v=1;w="x;y"', 'b"\\', '"b\\"\\\\"', '"a', long, `"${long}"`])
        runs.push((await post(key)).json);
      expect(runs).toEqual([1, 1, 1, 2, 2, 3, 4, 4]);
      expect((await post('""')).json).toMatchObject({ error: 'IDEMPOTENCY_KEY_MISSING' });
    });

    test('accepts a header that repeats one key, and rejects one with different keys', async () => {
      const route = oneRoute(() => ({ run: route.runs }));
      const { url } = await fixture.server({ platform, controllers: [route] });
      const post = async (key: string | string[]): Promise<unknown> =>
        new Promise((resolve, reject) => {
          const options = { method: 'POST', headers: { 'idempotency-key': key } };
          httpRequest(url, options, (response) => resolve(text(response).then(JSON.parse)))
            .on('error', reject)
            .end();
        });
      for (const key of ['a', ['a', 'a'], 'a,a', '"a", a', ['a', '']]) expect(await post(key)).toEqual({ run: 1 });
      for (const key of [['a', 'b'], 'a,b', '"a", "b"', `a,${'b'.repeat(255)}`]) {
        expect(await post(key)).toMatchObject({ statusCode: 400, error: 'IDEMPOTENCY_KEY_INVALID' });
      }
      expect(await post(',')).toMatchObject({ error: 'IDEMPOTENCY_KEY_MISSING' });
      for (const key of ['"c,d"', ['"c,d"', '"c,d"']]) expect(await post(key)).toEqual({ run: 2 });
    });
  });

  test.each(['application/json', 'text/csv'])('compares the %s that the client sent, after a retry', async (type) => {
    const route = oneRoute(
      async (_, request) => {
        if (route.runs > 1) return 'done';
        if (request['body']) Object.assign(request['body'], { userId: 7 });
        else await text(request as unknown as Readable);
        throw new Error('deadlock');
      },
      [piped(retry(1))],
    );
    await expectCompared(
      await fixture.server({ controllers: [route] }),
      (item) => new Blob([`{"item":${item}}`], { type }),
    );
    expect(route.runs).toBe(2);
  });

  test('compares an upload that a failed attempt has left half read', async () => {
    const route = oneRoute(
      async (_, request) => {
        if (route.runs > 1) return 'done';
        const body = request as unknown as Readable;
        await new Promise((resolve) => body.on('data', resolve));
        body.pause();
        throw new Error('disk full');
      },
      [piped(retry(1))],
    );
    const server = await fixture.server({ controllers: [route] });
    expect(await expectCompared(server, (last) => new Blob(['x'.repeat(500_000), last]))).toBe('done');
  });

  test("gives an interceptor's retry of a stalled upload a 409, once the client's repeat has succeeded", async () => {
    const upload = async (): Promise<TestResponse> => send(server, new Blob(['x'.repeat(1_000_000)]));
    const route = oneRoute(
      async (_, request) => {
        if (route.runs > 1) return 'done';
        const body = request as unknown as Readable;
        body.pipe(new Writable({ write: () => undefined }));
        await once(body, 'pause');
        throw new Error('the storage stalled');
      },
      [piped(retry({ count: 1, delay: upload }))],
    );
    const server = await fixture.server({ controllers: [route] });
    expect(await upload()).toMatchObject({ status: 409 });
    expect([route.runs, warnings()]).toEqual([2, [expect.stringContaining('BODY_NOT_COMPARED')]]);
  });

  test.each([false, true, 'keyValues'] as const)(
    'compares uploads with attachFieldsToBody: %s',
    async (attachFieldsToBody) => {
      const configure = (app: INestApplication): void =>
        void (app as NestFastifyApplication).register(multipart, { attachFieldsToBody });
      expect(
        await expectCompared(
          await fixture.server({ platform: 'fastify', controllers: [oneRoute(() => 'done')], configure }),
          form,
        ),
      ).toBe('done');
    },
  );

  test('compares the value that onFile derived from an upload', async () => {
    const onFile = async (part: { file: Readable; value?: unknown }): Promise<void> => {
      part.value = (await text(part.file)).slice(-1);
    };
    const configure = (app: INestApplication): void =>
      void (app as NestFastifyApplication).register(multipart, { attachFieldsToBody: true, onFile });
    const server = await fixture.server({ platform: 'fastify', controllers: [oneRoute(() => 'done')], configure });
    expect(await expectCompared(server, form)).toBe('done');
  });

  /** Starts an app whose middleware reads the body. */
  async function parsing(parse: (body: string) => unknown, lock: ModuleSetup['lock'] = {}): Promise<TestServer> {
    const parser = async (request: Readable, _: unknown, next: () => void): Promise<void> => {
      Object.assign(request, { body: parse(await text(request)) });
      next();
    };
    return fixture.server({ controllers: [oneRoute(() => 'done')], lock, configure: (app) => app.use(parser) });
  }

  test.each<[string, (body: string) => unknown]>([
    ['a BigInt', BigInt],
    ['a Map', (body) => new Map([['a', body]])],
    ['a Buffer', (body) => Buffer.from(body)],
  ])('compares a body that was parsed into %s', async (_, parse) => {
    expect(await expectCompared(await parsing(parse), String)).toBe('done');
  });

  test('serves a request whose body it has not seen, and gives the repeat a 409', async () => {
    const server = await parsing(() => undefined);
    expect([(await send(server, '1')).status, warnings()]).toEqual([201, []]);
    expect(await send(server, '2')).toMatchObject({ status: 409, json: { error: 'IDEMPOTENCY_BODY_NOT_COMPARED' } });
    expect(warnings()).toEqual([expect.stringMatching(/Route\.handle.*couldn't be fully compared/)]);
  });

  test('replays without comparing if BODY_NOT_COMPARED is off', async () => {
    const server = await parsing(() => undefined, { warnings: { BODY_NOT_COMPARED: 'off' } });
    await send(server, '1');
    expect((await send(server, '2')).headers.get('idempotency-replayed')).toBe('true');
  });

  test('compares bodies that have only empty lists', async () => {
    expect(await expectCompared(await parsing((name) => ({ [name]: [] })), String)).toBe('done');
  });
});
