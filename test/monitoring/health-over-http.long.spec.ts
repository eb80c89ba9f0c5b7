import { expect, test } from '@jest/globals';
import { RedisLockModule } from 'nestjs-redis-lock';
import { startNodes } from '../../testkit/topologies/index.ts';
import { NestFixture } from '../nest/support/nest-fixture.js';
import type { TestResponse, TestServer } from '../nest/support/test-server.js';
import { timed } from '../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { Checks, healthApp } from './health-app.js';

describeWithRedisServer('A health check over HTTP', () => {
  const fixture = NestFixture.use();

  /** Polls until the whole check has this status, as an orchestrator does. */
  async function untilReady(server: TestServer, status: string): Promise<TestResponse> {
    const poll = async (): Promise<TestResponse | undefined> => {
      const response = await server.get('/ready');
      return (response.json as { status: string }).status === status ? response : undefined;
    };
    return waitFor(poll, { what: `the response is ${status}` });
  }

  test('is ok with the round trip, and 503 within its time limit while Redis hangs', async () => {
    const redis = await fixture.ownRedis('--requirepass', 'my-secret');
    const connection = `redis://:my-secret@127.0.0.1:${redis.port}`;
    const server = await fixture.server({ ...healthApp, lock: { connection, commandTimeout: '1s' } });
    const up = { locks: { status: 'up', roundTripMs: expect.any(Number) } };
    expect(await untilReady(server, 'ok')).toMatchObject({
      status: 200,
      json: { status: 'ok', info: up, error: {}, details: up },
    });

    redis.pause();
    await untilReady(server, 'error');
    const { result, ms } = await timed(async () => server.get('/ready'));
    const message = 'Redis is unreachable. Check Redis and the network; the log has details.';
    const down = { locks: { status: 'down', problems: [{ reason: 'unreachable', message }] } };
    expect(result).toMatchObject({ status: 503 });
    expect(result.json).toEqual({ status: 'error', info: {}, error: down, details: down });
    expect(ms).toBeLessThan(10_000);

    redis.resume();
    expect(await untilReady(server, 'ok')).toMatchObject({ status: 200 });
  });

  test('is 200 and degraded without one of three Redlock servers, and 503 without two', async () => {
    const nodes = await startNodes(3);
    for (const node of nodes) fixture.closeLater(async () => node.stop());
    const urls = nodes.map(({ url }) => url);
    const lock = { connection: undefined, nodes: urls, nodeTimeout: '1s', commandTimeout: '1s' } as const;
    const server = await fixture.server({ ...healthApp, lock });
    await untilReady(server, 'ok');
    await nodes[0]?.kill();
    expect(await untilReady(server, 'degraded')).toMatchObject({
      status: 200,
      json: { info: { locks: { status: 'degraded', problems: [{ reason: 'node_away' }] } } },
    });
    await nodes[1]?.kill();
    expect(await untilReady(server, 'error')).toMatchObject({ status: 503 });
  });

  test('checks the given instance, and reports it under the given key', async () => {
    const other = await fixture.ownRedis();
    const payments = RedisLockModule.forRoot({
      name: 'payments',
      connection: other.url,
      commandTimeout: '1s',
      isGlobal: false,
    });
    const server = await fixture.server({ ...healthApp, imports: [...healthApp.imports, payments] });
    const checks = server.app.get(Checks);
    checks.options = { instance: 'payments', timeout: '500ms' };
    expect(await untilReady(server, 'ok')).toMatchObject({ json: { info: { locks: { status: 'up' } } } });
    await other.kill();
    await untilReady(server, 'error');
    checks.options = {};
    expect(await server.get('/ready?key=default')).toMatchObject({
      status: 200,
      json: { details: { default: { status: 'up' } } },
    });
  });
});
