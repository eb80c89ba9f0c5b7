import { expect, test } from '@jest/globals';
import { Controller, Header, Post, type INestApplication } from '@nestjs/common';
import type { ServerResponse } from 'node:http';
import { IdempotentHandler } from 'nestjs-redis-lock';
import { delayWhen, from, map, pipe, retry, tap, type OperatorFunction } from 'rxjs';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { NestFixture } from '../support/nest-fixture.js';

type Configure = (app: INestApplication) => unknown;

const middleware =
  (use: (response: ServerResponse) => unknown): Configure =>
  (app) =>
    app.use((_request: unknown, response: ServerResponse, next: () => void) => {
      use(response);
      next();
    });

const interceptor =
  <T>(operator: (response: ServerResponse) => OperatorFunction<T, unknown>): Configure =>
  (app) =>
    app.useGlobalInterceptors({
      intercept: (context, next) => next.handle().pipe(operator(context.switchToHttp().getResponse<ServerResponse>())),
    });

describeWithRedis('Middleware and interceptors around an idempotent handler', () => {
  const fixture = NestFixture.use();

  const start = async (configure: Configure, work = (): unknown => ({ id: 1 }), options = {}) => {
    let runs = 0;
    @Controller()
    class Payments {
      @Post()
      @Header('X-Payment-Request-Id', 'p1')
      @IdempotentHandler('payments', options)
      async pay() {
        runs++;
        return work();
      }
    }
    const server = await fixture.server({ controllers: [Payments], configure });
    return { pay: async () => server.post('/', {}, { 'idempotency-key': 'k' }), runs: () => runs };
  };

  test('middleware that wraps end() may still change the headers and the body', async () => {
    const { pay } = await start(
      middleware((response) => {
        const end = response.end.bind(response);
        const wrap = (body: Buffer) => {
          response.removeHeader('content-length');
          return end(`{"data":${body.toString()}}`);
        };
        Object.assign(response, { end: wrap });
      }),
    );
    expect([(await pay()).json, (await pay()).json]).toEqual([{ data: { id: 1 } }, { data: { id: 1 } }]);
  });

  test('the handler does not run again after middleware has sent a timeout response', async () => {
    const [seen, done] = [deferred<ServerResponse>(), deferred<object>()];
    const { pay, runs } = await start(middleware(seen.resolve), async () => done.promise, { wait: '30s' });
    const first = pay();
    await waitFor(runs);
    (await seen.promise).writeHead(503).end();
    expect((await first).status).toBe(503);
    done.resolve({ id: 1 });
    expect(await pay()).toMatchObject({ status: 201, json: { id: 1 } });
    expect(runs()).toBe(1);
  });

  test("a replay has a fresh session token, and the handler's own headers", async () => {
    let token = 0;
    const { pay } = await start(interceptor((response) => tap(() => response.setHeader('X-Access-Token', ++token))));
    await pay();
    expect(Object.fromEntries((await pay()).headers)).toMatchObject({
      'x-access-token': '2',
      'x-payment-request-id': 'p1',
    });
  });

  test('a replay sets no cookie from a field that was not stored', async () => {
    class Login {
      refresh = 'r1';
    }
    const toCookie = interceptor((response) =>
      map(({ refresh }: Login) => response.setHeader('set-cookie', `r=${refresh}`) && {}),
    );
    const { pay } = await start(toCookie, () => new Login());
    expect([(await pay()).headers.get('set-cookie'), (await pay()).headers.get('set-cookie')]).toEqual(['r=r1', null]);
  });

  test('an interceptor that retries gets the result again', async () => {
    let audits = 0;
    const audit = () => {
      if (audits++ === 0) throw new Error('audit failed');
    };
    const { pay, runs } = await start(interceptor(() => pipe(tap(audit), retry(1))));
    expect([(await pay()).status, runs()]).toEqual([201, 1]);
  });

  test('a retry gets a 409 if a slow interceptor keeps the response until a fixed lease ends', async () => {
    const retried = deferred();
    const slow = interceptor(() => delayWhen(() => from(retried.promise)));
    const { pay, runs } = await start(slow, undefined, { ttl: '4s', renew: false, wait: '30s' });
    const first = pay();
    await waitFor(runs);
    expect((await pay()).json).toMatchObject({ statusCode: 409, error: 'LOCK_ANSWER_NOT_KEPT' });
    retried.resolve();
    expect([(await first).status, runs()]).toEqual([201, 1]);
  });

  test('a warning is logged if middleware ends a response without our hooks', async () => {
    const { pay } = await start(
      middleware((response) => {
        const end = response.end.bind(response);
        Object.assign(response, { json: (body: unknown) => end(JSON.stringify(body)) });
      }),
    );
    await pay();
    const warnings = (): string[] => fixture.logs.of('warn').filter((line) => line.includes('@IdempotentHandler'));
    await waitFor(() => warnings().length);
    expect(warnings()).toEqual([expect.stringContaining('[RESPONSE_INCOMPLETE]')]);
  });
});
