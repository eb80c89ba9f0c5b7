import { expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import { ask, isInSync } from '../../../testkit/topologies/ask.ts';
import { connected } from '../../support/time/connected.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { knownProblems, reasonsOf } from './until-health.js';

describeWithRedisServer('A lasting refusal is logged once, shown, and cleared without further calls', () => {
  const fixture = LockFixture.use();
  const lines = (): string[] => fixture.warnings.filter((line) => line.startsWith('[REDIS_RE'));

  /** Returns the reasons that were shown, and the line that was logged. */
  async function episodeOf(client: LockClient, repair: () => unknown): Promise<unknown[]> {
    await waitFor(() => lines().length > 0);
    const health = await client.health();
    expect(knownProblems(client)).toEqual(health.problems);
    await repair();
    await waitFor(() => lines().length > 1);
    expect(knownProblems(client)).toEqual([]);
    expect(lines().slice(1)).toEqual(['[REDIS_RECOVERED] No more commands are being refused.']);
    return [...reasonsOf(health), lines()[0]];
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
    expect(await episodeOf(client, async () => send(end))).toEqual(['refusing', expect.stringContaining(cause)]);
  });

  test('a permission that a ping does not need', async () => {
    const server = await fixture.ownRedis();
    const client = fixture.client({ connection: server.url });
    await ask(server, 'ACL', 'SETUSER', 'default', '-get');
    await waitFor(async () => (await rejection(client.idempotent('pay', () => 1))) && lines().length > 0);
    const repair = async (): Promise<unknown> => ask(server, 'ACL', 'SETUSER', 'default', '+get');
    expect(await episodeOf(client, repair)).toEqual(['partly_refusing', expect.stringContaining('lacks a permission')]);
  });

  test('a stalled replica', async () => {
    const master = await fixture.ownRedis('--repl-diskless-sync-delay', '0');
    const replica = await fixture.ownRedis('--replicaof', '127.0.0.1', String(master.port));
    await waitFor(async () => isInSync(replica));
    const client = fixture.client({ connection: master.url, replicas: { ack: 1 } });
    replica.pause();
    await rejection(client.acquire('order'));
    expect(await episodeOf(client, () => replica.resume())).toEqual([
      'replicas_missing',
      expect.stringContaining('0 of the 1 required replicas'),
    ]);
  });
});
