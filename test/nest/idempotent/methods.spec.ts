import { describe, expect, test } from '@jest/globals';
import { All, Controller, Get, HttpCode, StreamableFile } from '@nestjs/common';
import { IdempotentHandler } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';
import type { TestResponse } from '../support/test-server.js';

@Controller()
class Routes {
  runs = 0;

  @All('json')
  @IdempotentHandler('route')
  json(): object {
    return { run: ++this.runs };
  }

  @All('empty')
  @HttpCode(204)
  @IdempotentHandler('route')
  empty(): void {
    this.runs++;
  }

  @All('ignored-body')
  @HttpCode(204)
  @IdempotentHandler('route')
  ignoredBody(): object {
    return { run: ++this.runs };
  }

  @All('file')
  @IdempotentHandler('route')
  file(): StreamableFile {
    return new StreamableFile(Buffer.from(`run ${++this.runs}`));
  }

  @Get('get')
  @IdempotentHandler('route')
  get(): object {
    return { run: ++this.runs };
  }
}

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'];
const CASES = [
  ...METHODS.flatMap((method) => ['/json', '/empty', '/ignored-body', '/file'].map((path) => [method, path] as const)),
  ['HEAD', '/get'] as const,
];

function essence({ status, text, headers }: TestResponse): unknown {
  return { status, text, type: headers.get('content-type'), length: text && headers.get('content-length') };
}

describeWithRedis('@IdempotentHandler', () => {
  const fixture = NestFixture.use();

  describe.each(PLATFORMS)('on %s', (platform) => {
    test('replays the response to each HTTP method', async () => {
      const server = await fixture.server({ platform, controllers: [Routes] });
      const routes = server.app.get(Routes);
      for (const [method, path] of CASES) {
        const request = { method, headers: { 'idempotency-key': `${method} ${path}` } };
        routes.runs = 0;
        const [first, second] = [await server.get(path, request), await server.get(path, request)];
        expect([method, path, first.status < 300, essence(second), routes.runs]).toEqual([
          method,
          path,
          true,
          essence(first),
          1,
        ]);
      }
      expect(fixture.logs.of('warn').filter((line) => line.includes('@IdempotentHandler'))).toEqual([]);
    });
  });
});
