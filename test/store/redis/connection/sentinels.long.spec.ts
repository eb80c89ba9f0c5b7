import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import type { LockClientOptions } from 'nestjs-redis-lock';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { openRedis } from '../../../../libs/redis-lock/src/store/redis/ioredis/open-connection.js';
import { SENTINEL_DOWN } from '../../../../libs/redis-lock/src/store/redis/sentinel/sentinel-errors.js';
import { Network } from '../../../../testkit/network/network.ts';
import { askPatiently } from '../../../../testkit/topologies/ask.ts';
import { startSentinelGroup } from '../../../../testkit/topologies/index.ts';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { connected } from '../../../support/time/connected.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { blameOf } from './reasons.js';

/** Nobody listens there. */
const NOBODY = 1;

/** It takes 0.1 s, and between two attempts to connect up to 1 s. */
const SOON_MS = 8_000;

describeWithRedisServer('Sentinels that do not reply', () => {
  const fixture = LockFixture.use();

  async function listening(server: Server): Promise<number> {
    fixture.closeLater(() => server.close());
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return (server.address() as AddressInfo).port;
  }

  describe('close() lets the process exit while the connection waits', () => {
    /** Where a client connects to; the port is that of a server that takes every connection and says nothing. */
    const WAITING: Record<string, (port: number) => LockClientOptions['connection']> = {
      'for the reply of a Sentinel': (port) => sentinelsAt(port),
      'for TLS with a Sentinel': (port) => ({ ...sentinelsAt(port), sentinelTLS: {} }),
      'for the reply of the second Sentinel': (port) => sentinelsAt(NOBODY, port),
      'for the reply of a server': (port) => `redis://127.0.0.1:${port}`,
      'for TLS with a server': (port) => `rediss://127.0.0.1:${port}`,
    };

    test.each(Object.entries(WAITING))('%s', async (_, to) => {
      const taken: Socket[] = [];
      const silent = createServer((socket) => taken.push(socket.on('error', () => {})));
      fixture.closeLater(() => taken.forEach((socket) => socket.destroy()));
      const isTaken = async (): Promise<unknown> => waitFor(() => taken.length > 0);
      expect(await endsAfter(to(await listening(silent)), isTaken)).toBeLessThan(SOON_MS);
    });

    test('to retry an unreachable Sentinel', async () => {
      expect(await endsAfter(sentinelsAt(NOBODY), async (said) => said('warned'))).toBeLessThan(SOON_MS);
    });

    /** How long after close() the process has ended, in ms. */
    async function endsAfter(
      connection: LockClientOptions['connection'],
      until: (said: (event: string) => Promise<unknown>) => Promise<unknown>,
    ): Promise<unknown> {
      const process = fixture.process(new URL('./closer.mjs', import.meta.url), { connection });
      await until(async (event) => process.waitForEvent(event));
      process.writeLine('close');
      expect(await process.exit()).toEqual({ code: 0, signal: null });
      expect(process.errors).toBe('');
      return (await process.waitForEvent('ended')).afterMs;
    }
  });

  describe('with TLS on one side only, the first caller and the log get the cause and the option to set', () => {
    test.each<[string, RegExp, () => Promise<object>]>([
      [
        'a Sentinel without TLS',
        /accepts the connection but does not respond; .* a TLS mismatch is likely: remove "sentinelTLS"/,
        async () => ({ ...sentinelsAt(fixture.server.port), sentinelTLS: {} }),
      ],
      [
        'a Sentinel with TLS',
        /closes the connection without responding; unless it is a proxy whose server is down, a TLS mismatch is likely: set "sentinelTLS"/,
        async () => sentinelsAt(await listening(createTlsServer())),
      ],
    ])('%s', async (_, says, to) => {
      const connection = await to();
      const { client, first } = await waitFor(async () => {
        fixture.warnings.length = 0;
        const fresh = fixture.client({ connection, commandTimeout: 500 });
        const error = await blameOf(fresh);
        if (!error) await fresh.close();
        return error && { client: fresh, first: error };
      });
      for (let attempt = 0; attempt < 3; attempt++) {
        const error = attempt === 0 ? first : await rejection(client.acquire('order', { wait: 0 }));
        expect(error).toMatchObject({ code: 'LOCK_UNAVAILABLE', details: expect.stringMatching(says) });
        await waitFor(() => fixture.warnings.length > 0);
      }
      expect(fixture.warnings).toEqual([expect.stringMatching(says)]);
    });
  });

  describe('if one of several', () => {
    let group: Awaited<ReturnType<typeof startSentinelGroup>>;

    beforeAll(async () => {
      group = await startSentinelGroup({ replicas: 1 });
    });
    afterAll(async () => group.stop());

    test('is down, the others serve, one warning names it, and nothing goes to the console', async () => {
      const onConsole = jest.spyOn(console, 'error').mockImplementation(() => {});
      fixture.closeLater(() => onConsole.mockRestore());
      const sentinels = [{ host: '127.0.0.1', port: NOBODY }, ...group.connection.sentinels];
      const client = fixture.client({ connection: { ...group.connection, sentinels } });
      await connected(client);
      const says =
        /^\[SENTINEL_UNREACHABLE\] A Sentinel is not responding, .*: the Sentinel at 127\.0\.0\.1:1 cannot be reached: connect ECONNREFUSED/;
      await waitFor(() => fixture.warnings.length > 0);
      expect(fixture.warnings).toEqual([expect.stringMatching(says)]);
      expect(onConsole).not.toHaveBeenCalled();
    });

    test('is down, reconnecting leaks no Sentinel clients', async () => {
      const sentinels = [...group.connection.sentinels, { host: '127.0.0.1', port: NOBODY }];
      const redis = openRedis({ ...group.connection, sentinels }, 10_000);
      fixture.closeLater(() => redis.disconnect());
      const { clients } = (Reflect.get(redis, 'connector') as { listener: { clients: Set<unknown> } }).listener;
      for (let round = 0; round < 3; round++) {
        if (round > 0) redis.stream.destroy();
        await Promise.all([once(redis, 'ready'), once(redis, SENTINEL_DOWN)]);
      }
      await waitFor(() => clients.size <= sentinels.length);
      expect(redis.status).toBe('ready');
    });

    test('has named the master, it is asked first again', async () => {
      const proxy = await Network.to(group.sentinels[0]!.port);
      fixture.closeLater(() => proxy.close());
      const { sentinels } = sentinelsAt(NOBODY, proxy.port);
      const redis = openRedis({ ...group.connection, sentinels, sentinelMaxConnections: 0 }, 10_000);
      fixture.closeLater(() => redis.disconnect());
      await once(redis, 'ready');
      const [answers, onDown] = [proxy.passed('answers'), jest.fn()];
      redis.on(SENTINEL_DOWN, onDown).stream.destroy();
      await once(redis, 'ready');
      expect(proxy.passed('answers')).toBeGreaterThan(answers);
      expect(onDown).not.toHaveBeenCalled();
    });

    test('hangs, the next one is tried, and one warning names it', async () => {
      const [hanging, ...others] = group.sentinels;
      hanging?.pause();
      fixture.closeLater(() => hanging?.resume());
      const sentinels = [hanging, ...others].map((sentinel) => ({ host: '127.0.0.1', port: sentinel?.port ?? 0 }));
      const client = fixture.client({ connection: { ...group.connection, sentinels }, commandTimeout: 1_000 });
      await connected(client);
      expect(fixture.warnings).toEqual([
        expect.stringMatching(
          `^\\[SENTINEL_UNREACHABLE\\] A Sentinel is not responding, .* the Sentinel at 127.0.0.1:${hanging?.port} accepts the conn`,
        ),
      ]);
    });
  });
});

describeWithRedisServer('A Sentinel that reports a replica as the master', () => {
  const fixture = LockFixture.use();

  test('is logged once, and so is the recovery', async () => {
    const group = await startSentinelGroup({ replicas: 1, sentinels: 1, downAfterMs: 600_000 });
    fixture.closeLater(group.stop);
    const master = await group.currentMaster();
    await askPatiently(master, 'REPLICAOF', '127.0.0.1', fixture.server.port);
    const client = fixture.client({ connection: group.connection, commandTimeout: '2s' });
    await waitFor(() => fixture.warnings.length > 0);
    const error = await rejection(client.acquire('order', { wait: 0 }));
    expect(error).toHaveProperty('details', expect.stringContaining('names a replica'));
    await askPatiently(master, 'REPLICAOF', 'NO', 'ONE');
    await connected(client);
    expect(fixture.warnings).toEqual([
      expect.stringMatching(/REDIS_UNREACHABLE.*names a replica/),
      expect.stringContaining('REDIS_RECOVERED'),
    ]);
  });
});

function sentinelsAt(...ports: number[]): { sentinels: { host: string; port: number }[]; name: string } {
  return { sentinels: ports.map((port) => ({ host: '127.0.0.1', port })), name: 'locks' };
}
