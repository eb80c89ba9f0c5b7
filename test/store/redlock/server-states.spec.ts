import { describe, expect, jest, test } from '@jest/globals';
import type { LockClient, LockError } from 'nestjs-redis-lock/core';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import type { VirtualServer } from '../../support/virtual/virtual-server.js';

const fixture = VirtualFixture.use('redlock');

type Undo = () => unknown;

interface State {
  readonly name: string;
  /** What the client learns from such a server about a lock that it had. */
  readonly says: 'held' | 'gone' | 'nothing';
  /** Puts a server into this state. Returns what ends it, unless it lasts. */
  readonly enter?: (server: VirtualServer, client: LockClient) => Undo | void;
  readonly aheadMs?: number;
}

const empty = (server: VirtualServer): void => server.data.entries.clear();
/** Its replies come last, but within `nodeTimeout`. */
const slow = (server: VirtualServer): void => void (server.argumentMs = 1);

function refuse(server: VirtualServer): Undo {
  const run = jest.spyOn(server, 'run').mockImplementation(() => {
    throw new Error('NOPERM this user has no permissions');
  });
  return () => run.mockRestore();
}

const STATES: readonly State[] = [
  { name: 'fine', says: 'held' },
  { name: 'slow', says: 'held', enter: slow },
  { name: 'clock ahead', says: 'held', aheadMs: 60_000 },
  { name: 'empty', says: 'gone', enter: empty },
  { name: 'empty and slow', says: 'gone', enter: (server) => (empty(server), slow(server)) },
  { name: 'silent', says: 'nothing', enter: (server, client) => fixture.cutOff(client, [server]) },
  { name: 'refusing', says: 'nothing', enter: refuse },
];

/** Every choice of three states. Their order makes no difference. */
const CHOICES = STATES.flatMap((first, i) =>
  STATES.slice(i).flatMap((second, j) => STATES.slice(i + j).map((third) => [first, second, third])),
);

const codeOf = (error: LockError): string => error.code;

async function copies(): Promise<number[]> {
  return Promise.all(fixture.servers.map(async ({ redis }) => redis.exists(fixture.redisKey('order'))));
}

describe.each(CHOICES.map((states) => [states.map(({ name }) => name).join(', '), states] as const))(
  'With servers that are %s',
  (_, states) => {
    const count = (says: State['says']): number => states.filter((state) => state.says === says).length;
    const [held, gone, missing] = [count('held'), count('gone'), count('nothing')];
    const named = (name: string): number => states.filter((state) => state.name === name).length;

    async function connectedClient(): Promise<LockClient> {
      fixture.servers.forEach((server, index) => (server.steppedMs = states[index]?.aheadMs ?? 0));
      const client = fixture.client();
      await fixture.sleep(100);
      return client;
    }

    /** Returns what brings the silent and refusing servers back. */
    function enterStates(client: LockClient): Undo {
      const undos = fixture.servers.map((server, index) => states[index]?.enter?.(server, client));
      return () => undos.forEach((undo) => undo?.());
    }

    async function heldLock() {
      const client = await connectedClient();
      const lock = await client.acquire('order');
      await fixture.sleep(10);
      return { client, lock, recover: enterStates(client) };
    }

    test('a caller waits for a majority, unless a majority refuses it for good', async () => {
      const client = await connectedClient();
      const recover = enterStates(client);
      const startedAt = fixture.now;
      const recovered = fixture.sleep(300).then(recover);
      const outcome = await client
        .run('order', () => (fixture.now - startedAt < 300 ? 'at once' : 'later'))
        .catch(codeOf);
      await recovered;
      expect(outcome).toBe(missing < 2 ? 'at once' : named('refusing') < 2 ? 'later' : 'LOCK_UNAVAILABLE');
      await fixture.expectNothingLeft();
    });

    test('a renewal gives up the lock only if a majority has lost it, and otherwise repairs it', async () => {
      const { lock, recover } = await heldLock();
      const outcome = await lock.extend().then(() => 'extended', codeOf);
      await fixture.sleep(100);
      expect([outcome, lock.held]).toEqual([
        held >= 2 ? 'extended' : gone >= 2 ? 'LOCK_LOST' : 'LOCK_UNAVAILABLE',
        gone < 2,
      ]);
      const keeps = ({ says }: State): boolean => held >= 2 || says === 'nothing' || (says === 'held' && gone < 2);
      expect(await copies()).toEqual(states.map((state) => Number(keeps(state))));
      recover();
    });

    test('a release reports a loss only if a majority says so', async () => {
      const { lock, recover } = await heldLock();
      expect(await lock.release()).toBe(gone >= 2 ? 'lost' : missing >= 2 ? 'unknown' : 'released');
      recover();
    });

    test('a lock counts as held while a majority may have it', async () => {
      const { client, recover } = await heldLock();
      expect(await client.isLocked('order').catch(codeOf)).toBe(missing >= 2 ? 'LOCK_UNAVAILABLE' : gone < 2);
      recover();
    });

    if (missing >= 2 || gone >= 2) return;

    test('a new client gets a higher token than one that was ahead of the clocks', async () => {
      const [earlier, client] = [await connectedClient(), await connectedClient()];
      for (const { redis } of fixture.servers) await redis.set(fixture.fence, (Date.now() + 3_600_000) * 1_000);
      const token = await earlier.run('order', (lock) => lock.fencingToken);
      await fixture.sleep(10);
      const recover = enterStates(client);
      expect(await client.run('order', (lock) => lock.fencingToken)).toBeGreaterThan(token);
      recover();
    });

    if (named('clock ahead') >= 2) return;

    test('a cooldown counts from the acquisition', async () => {
      const client = await connectedClient();
      const recover = enterStates(client);
      await client.run('order', async () => fixture.sleep(800), { minHold: 1_000 });
      await fixture.sleep(250);
      expect(await copies()).toEqual([0, 0, 0]);
      recover();
    });
  },
);
