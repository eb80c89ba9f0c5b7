import { expect, test } from '@jest/globals';
import { Redis as Redis5 } from 'ioredis5';
import { Redis as Redis6 } from 'ioredis6';
import { findRedisServer, findTwemproxy, startTwemproxy } from '../../../../testkit/servers/index.ts';
import { ENVOY, Service } from '../../../../testkit/network/service-profiles.ts';
import { runDoctor } from '../../../cli/support/cli.js';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { describeIf, describeWithRedisServer, LONG_COMMAND_TIMEOUT } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';

const VERSIONS = [
  [5, Redis5 as unknown as typeof Redis6],
  [6, Redis6],
] as const;

describeWithRedisServer("Under the rules of Envoy's proxy", () => {
  const fixture = LockFixture.use();

  test.each(VERSIONS)('ioredis %d takes a lock, renews it, and a waiter polls for it', async (_, Client) => {
    const { network } = await Service.before(fixture.server.port, ENVOY);
    fixture.closeLater(() => network.close());
    const open = () =>
      fixture.client({
        connection: new Client(network.url, { lazyConnect: true }),
        commandTimeout: LONG_COMMAND_TIMEOUT,
      });
    const [holder, waiter] = [open(), open()];
    const lock = await holder.acquire('order', { wait: '30s' });
    expect(await waiter.tryAcquire('order')).toBeNull();
    const next = waiter.acquire('order', { wait: '30s' });
    await lock.extend();
    expect(await lock.release()).toBe('released');
    expect((await next).fencingToken).toBeGreaterThan(lock.fencingToken);
    expect(fixture.warnings).toContainEqual(expect.stringMatching(/^\[EVICTION_ENABLED]/));
  });
});

const hasTwemproxy = findTwemproxy() !== undefined;

describeIf(hasTwemproxy && findRedisServer() !== undefined, hasTwemproxy ? 'redis-server' : 'nutcracker')(
  'twemproxy is named as the cause, not TLS',
  () => {
    const fixture = LockFixture.use();
    const CAUSE = 'it responds to PING but closes the connection on INFO, as twemproxy does';

    async function urlOfProxy(password?: string): Promise<string> {
      const proxy = await startTwemproxy({ redisPort: fixture.server.port, ...(password && { password }) });
      fixture.closeLater(() => proxy.stop());
      return `redis://${password ? `:${password}@` : ''}127.0.0.1:${proxy.port}`;
    }

    for (const password of [undefined, 'secret']) {
      test.each(VERSIONS)(`with ioredis %d and ${password ? 'a' : 'no'} password`, async (_, Client) => {
        const connection = new Client(await urlOfProxy(password), { lazyConnect: true });
        const client = fixture.client({ connection, commandTimeout: 1_000 });
        expect(String(await rejection(client.acquire('order', { wait: 60 })))).not.toContain('TLS');
        await waitFor(() => fixture.warnings.some((warning) => warning.includes(CAUSE)));
        expect(String(await rejection(client.acquire('order', { wait: 0 })))).toContain(
          `this proxy is not supported; connect to Redis directly (${CAUSE})`,
        );
        expect(fixture.warnings.join()).not.toContain('TLS');
      });
    }

    test('by the doctor', async () => {
      const { all } = await runDoctor(['--url', await urlOfProxy()]);
      expect(all).toEqual([`FAIL connection: this proxy is not supported (${CAUSE})`]);
    });
  },
);
