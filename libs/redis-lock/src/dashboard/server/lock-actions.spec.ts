import { describe, expect, jest, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock/core';
import { MemoryFixture } from '../../../../../test/support/memory-fixture.js';
import { endCooldown } from './lock-actions.js';

const fixture = MemoryFixture.use();

describe('the end of a cooldown', () => {
  const end = async (client: LockClient, restMs = 60_000): ReturnType<typeof endCooldown> =>
    endCooldown(client as never, { action: 'endCooldown', key: 'report', restMs }, 'ann');

  async function inCooldown(minHold = 60_000): Promise<LockClient> {
    const { client } = fixture.client({ store: fixture.store });
    await client.run('report', () => undefined, { minHold });
    return client;
  }

  /** Lets something happen between the client's next look at a lock and what it does about it. */
  function afterInspecting(client: LockClient, meanwhile: () => Promise<unknown>): void {
    const inspect = client.inspect.bind(client);
    jest.spyOn(client, 'inspect').mockImplementationOnce(async (key) => {
      const lock = await inspect(key);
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
    const client = await inCooldown(3_000);
    const next = fixture.queue(client, 'report', [{}]);
    afterInspecting(client, async () => fixture.pass(4_000));
    expect([await end(client, 3_000), next.map(({ held }) => held)]).toEqual([{ isEnded: false }, [true]]);
  });

  test('spares the next holder, if another operator ends the cooldown at the same time', async () => {
    const client = await inCooldown();
    const next = fixture.queue(client, 'report', [{}]);
    afterInspecting(client, async () => end(client));
    expect([await end(client), next.map(({ held }) => held)]).toEqual([{ isEnded: false }, [true]]);
  });

  test('is refused for a semaphore, whose free permits a caller may take at any time', async () => {
    const { client } = fixture.client({ store: fixture.store });
    await client.semaphore('report', { permits: 2 }).run(() => undefined, { minHold: 60_000 });
    await expect(end(client)).rejects.toMatchObject({ status: 400 });
    expect((await client.inspect('report')).restMs).toBe(60_000);
  });

  test("is refused if the store can't shorten it", async () => {
    const client = await inCooldown();
    jest.spyOn(fixture.store, 'release').mockResolvedValueOnce({ status: 'lost' });
    await expect(end(client)).rejects.toMatchObject({ status: 400 });
    expect(fixture.warnings).toEqual([]);
  });
});
