import { describe, expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import type { AcquireReply } from 'nestjs-redis-lock/store';
import { MemoryFixture, outcomeOf } from '../../../../../test/support/fixtures/memory-fixture.js';

describe('The inbox of a client', () => {
  const fixture = MemoryFixture.use();
  const key = 'order';

  /** Starts callers that wait for locks which another client holds. */
  async function wait(client: LockClient, ...keys: string[]): Promise<void> {
    const { client: theirs } = fixture.client();
    for (const each of keys) {
      await theirs.acquire(each, { ttl: '1h' });
      outcomeOf(client.acquire(each, { wait: '1h' }));
    }
    await fixture.pass(100);
  }

  test('is opened once, when the first caller has to wait', async () => {
    const { client, link } = fixture.client();
    await client.run(key, () => 'done');
    expect(link.opened).toBe(0);
    await wait(client, key, 'another');
    expect(link.opened).toBe(1);
  });

  test('releases a grant that no caller is waiting for', async () => {
    const { client, link } = fixture.client();
    await wait(client, key);
    const grant = { key, member: `${link.member}0`, token: Number.MAX_SAFE_INTEGER };
    link.deliverGrant(grant);
    expect(link.releases).toMatchObject([grant]);
  });

  test('makes all waiters poll once, one after another, when it is reopened', async () => {
    const { client, link } = fixture.client();
    const keys = ['a', 'b', 'c', 'd'];
    await wait(client, ...keys);
    link.acquires.length = 0;
    link.reconnect();
    for (const count of [1, 2, 3, 4]) {
      await fixture.pass(1);
      expect(link.acquires).toHaveLength(count);
    }
    expect(link.acquires.map((each) => each.key)).toEqual(keys);
  });

  test('is reopened if the store does not see it; if it stays unseen, attempts set "unseen" to keep their place', async () => {
    const { client, link } = fixture.client();
    const unseen = async (carryOut: () => Promise<AcquireReply>): Promise<AcquireReply> => {
      const reply = await carryOut();
      return 'place' in reply && reply.place ? { ...reply, place: { ...reply.place, listening: false } } : reply;
    };
    for (let n = 0; n < 10; n++) link.next('acquire', unseen);
    await wait(client, key);
    expect(link.opened).toBe(2);
    expect(link.acquires.at(0)?.queue?.unseen).toBe(false);
    expect(link.acquires.at(-1)?.queue?.unseen).toBe(true);
  });

  test('is reopened when two grants in a row were found by polling', async () => {
    const { client, link } = fixture.client();
    const { client: other } = fixture.client();
    for (const [round, opened] of [1, 2].entries()) {
      const theirs = await other.acquire(key);
      const caller = outcomeOf(client.acquire(key, { wait: '1h' }));
      await fixture.pass(10);
      link.faults.lostGrants = 1;
      await theirs.release();
      await fixture.pass(1_500);
      expect([round, caller.value?.held, link.opened]).toEqual([round, true, opened]);
      await caller.value?.release();
    }
  });

  test("isn't reopened if the replies of two polls only overtake their grants", async () => {
    const { client, link } = fixture.client();
    const { client: other } = fixture.client();
    const theirs = [await other.acquire('a'), await other.acquire('b')];
    const callers = ['a', 'b'].map((each) => outcomeOf(client.acquire(each, { wait: '1h' })));
    await fixture.pass(10);
    const { opened } = link;
    Object.assign(link.faults, { lateGrants: 2, byMs: 4 });
    for (const lock of theirs) await lock.release();
    link.reconnect();
    await fixture.pass(100);
    expect(callers.map(({ value }) => value?.held)).toEqual([true, true]);
    expect(link.opened).toBe(opened);
  });

  test('makes waiters leave the queue and poll once subscribing is forbidden', async () => {
    const { client, link } = fixture.client();
    await wait(client, key);
    expect(await fixture.store.inspect(key)).toMatchObject({ queued: 1 });
    link.forbid();
    await fixture.pass(10);
    expect(await fixture.store.inspect(key)).toMatchObject({ queued: 0 });
  });

  test('makes waiters poll with backoff instead of queuing if subscribing is always forbidden', async () => {
    const theirs = await fixture.client().client.acquire(key, { ttl: '1h' });
    const { client, link } = fixture.client({ backoff: { initial: 100, max: 400 } });
    link.forbid();
    const caller = outcomeOf(client.acquire(key, { wait: '1h' }));
    await fixture.pass(10_000);
    expect(link.acquires.filter(({ queue }) => queue)).toEqual([]);
    expect(await fixture.store.inspect(key)).toMatchObject({ queued: 0 });
    // Each delay is between half of its step and all of it: 100, 200, then 400 ms.
    expect(link.acquires.length).toBeGreaterThan(25);
    expect(link.acquires.length).toBeLessThan(53);
    await theirs.release();
    await fixture.pass(400);
    expect(caller.value?.held).toBe(true);
  });
});
