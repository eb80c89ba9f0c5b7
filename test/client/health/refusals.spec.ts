import { expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import { ask, isInSync } from '../../../scripts/lib/topologies/ask.mjs';
import { connected } from '../../support/connected.js';
import { LockFixture } from '../../support/lock-fixture.js';
import { rejection } from '../../support/outcomes.js';
import { describeWithRedisServer } from '../../support/redis.js';
import { waitFor } from '../../support/wait-for.js';
import { knownProblems, reasonsOf } from './until-health.js';

describeWithRedisServer('A lasting refusal is logged once, shown, and cleared without further calls', () => {
  const fixture = LockFixture.use();
  const lines = (): string[] => fixture.warnings.filter((line) => line.startsWith('[REDIS_RE'));

  async function expectEpisode(
    client: LockClient,
    reason: string,
    cause: string,
    repair: () => unknown,
  ): Promise<void> {
    await waitFor(() => lines().length > 0);
    const health = await client.health();
    expect(reasonsOf(health)).toEqual([reason]);
    expect(knownProblems(client)).toEqual(health.problems);
    await repair();
    await waitFor(() => lines().length > 1);
    expect(knownProblems(client)).toEqual([]);
    expect(lines()).toEqual([expect.stringContaining(cause), '[REDIS_RECOVERED] Redis accepts locks again.']);
  }

  test.each([
    ['out of memory', 'CONFIG SET maxmemory 1', 'CONFIG SET maxmemory 0'],
    ['too few replicas', 'CONFIG SET min-replicas-to-write 1', 'CONFIG SET min-replicas-to-write 0'],
    ['lacks a permission', 'ACL SETUSER default -hset', 'ACL SETUSER default +hset'],
  ])('%s', async (cause, begin, end) => {
    const server = await fixture.ownRedis();
    const send = async (command: string): Promise<unknown> => ask(server, ...(command.split(' ') as [string]));
    const client = fixture.client({ connection: server.url });
    await connected(client);
    await send(begin);
    await rejection(client.acquire('order', { wait: 0 }));
    await expectEpisode(client, 'refusing', cause, async () => send(end));
  });

  test('a permission that a ping does not need', async () => {
    const server = await fixture.ownRedis();
    const client = fixture.client({ connection: server.url });
    await ask(server, 'ACL', 'SETUSER', 'default', '-get');
    await waitFor(async () => (await rejection(client.idempotent('pay', () => 1))) && lines().length > 0);
    const repair = async (): Promise<unknown> => ask(server, 'ACL', 'SETUSER', 'default', '+get');
    await expectEpisode(client, 'partly_refusing', 'lacks a permission', repair);
  });

  test('a stalled replica', async () => {
    const master = await fixture.ownRedis('--repl-diskless-sync-delay', '0');
    const replica = await fixture.ownRedis('--replicaof', '127.0.0.1', String(master.port));
    await waitFor(async () => isInSync(replica));
    const client = fixture.client({ connection: master.url, replicas: { ack: 1 } });
    replica.pause();
    await rejection(client.acquire('order'));
    await expectEpisode(client, 'replicas_missing', '0 of the 1 required replicas', () => replica.resume());
  });
});
