import { describe, expect, jest, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock/core';
import { MemoryFixture } from '../../../../../test/support/fixtures/memory-fixture.js';
import { coreOf } from '../../client/core-of.js';
import { readToken } from '../../client/inspecting/end-hand-off.js';
import { endShown } from './lock-actions.js';

const fixture = MemoryFixture.use();

describe('the end of a cooldown', () => {
  const end = async (client: LockClient, restMs = 60_000): ReturnType<typeof endShown> =>
    endShown(client as never, { action: 'endCooldown', key: 'report', restMs }, 'ann');

  async function inCooldown(minHold = 60_000): Promise<LockClient> {
    const { client } = fixture.client({ store: fixture.store });
    await client.run('report', () => undefined, { minHold });
    return client;
  }

  /** Lets something happen between the next look at a lock and what is done about it. */
  function afterInspecting(meanwhile: () => Promise<unknown>): void {
    const { admin } = fixture.store;
    const describeKey = admin.describe.bind(admin);
    jest.spyOn(admin, 'describe').mockImplementationOnce(async (key) => {
      const lock = await describeKey(key);
      await meanwhile();
      await fixture.pass(10);
      return lock;
    });
  }

  test('passes the lock to a waiter at once, and is logged', async () => {
    const client = await inCooldown();
    const next = fixture.queue(fixture.client().client, 'report', [{}]);
    await fixture.pass(10);
    expect(await end(client)).toEqual({ isEnded: true });
    await fixture.pass(1);
    expect(next.map(({ held }) => held)).toEqual([true]);
    expect(fixture.warnings).toEqual([expect.stringContaining('ann force-released lock "report", which nobody held')]);
  });

  test('spares the next holder, if the cooldown runs out while it is read', async () => {
    const client = await inCooldown(500);
    const next = fixture.queue(client, 'report', [{}]);
    afterInspecting(async () => fixture.pass(800));
    expect([await end(client, 500), next.map(({ held }) => held)]).toEqual([{ isEnded: false }, [true]]);
  });

  test('spares the next holder, if another operator ends the cooldown at the same time', async () => {
    const client = await inCooldown();
    const next = fixture.queue(client, 'report', [{}]);
    afterInspecting(async () => end(client));
    expect([await end(client), next.map(({ held }) => held)]).toEqual([{ isEnded: false }, [true]]);
  });

  test('spares a cooldown that ends later than the one that was shown', async () => {
    const client = await inCooldown();
    expect(await end(client, 58_000)).toEqual({ isEnded: false });
    expect((await client.inspect('report')).restMs).toBe(60_000);
  });

  test('frees the permits of a semaphore, and spares a caller that takes another meanwhile', async () => {
    const { client } = fixture.client({ store: fixture.store });
    const permits = client.semaphore('report', { permits: 3 });
    await permits.run(() => undefined, { take: 2, minHold: 60_000 });
    afterInspecting(async () => permits.acquire());
    expect(await end(client)).toEqual({ isEnded: true });
    expect(await permits.inspect()).toMatchObject({ available: 2, holders: [{ permits: 1 }] });
  });

  test("is refused if the store can't shorten it", async () => {
    const client = await inCooldown();
    jest.spyOn(fixture.store, 'release').mockResolvedValueOnce({ status: 'lost' });
    await expect(end(client)).rejects.toMatchObject({ status: 400 });
    expect(fixture.warnings).toEqual([]);
  });
});

describe('the end of a hand-off', () => {
  let token = 0;
  const end = async (client: LockClient): ReturnType<typeof endShown> =>
    endShown(client as never, { action: 'endHandOff', key: 'report', token }, 'ann');

  async function handedOff(): Promise<{ client: LockClient; text: string }> {
    const { client } = fixture.client({ store: fixture.store });
    const text = await client.run('report', (lock) => lock.serialize({ keep: '1m' }));
    token = await readToken(coreOf(client), 'report');
    return { client, text };
  }

  test('passes the lock to a waiter at once, and a late join is refused', async () => {
    const { client, text } = await handedOff();
    const next = fixture.queue(client, 'report', [{}]);
    await fixture.pass(10);
    expect(await end(client)).toEqual({ isEnded: true });
    await fixture.pass(1);
    expect(next.map(({ held }) => held)).toEqual([true]);
    await expect(client.join(text)).rejects.toMatchObject({ code: 'LOCK_LOST' });
  });

  test('spares a process that has just joined', async () => {
    const { client, text } = await handedOff();
    await using joined = await client.join(text);
    expect([await end(client), joined.held, (await client.inspect('report')).holders.length]).toEqual([
      { isEnded: false },
      true,
      1,
    ]);
  });

  test("is refused if the store can't do it", async () => {
    const { client } = await handedOff();
    jest.spyOn(fixture.store, 'release').mockResolvedValueOnce({ status: 'lost' });
    await expect(end(client)).rejects.toMatchObject({ status: 400 });
  });
});
