import { expect, test } from '@jest/globals';
import type { LockClient, LockHandle } from 'nestjs-redis-lock';
import { RedisLockStore } from '../../../../libs/redis-lock/src/store/redis/redis.store.js';
import type { Network } from '../../../../testkit/network/network.ts';
import { withFrozenClock } from '../../../support/time/frozen-clock.js';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import {
  callsOf,
  inboxes,
  inboxOf,
  openInboxes,
  queueOf,
  untilListening,
  untilQueued,
} from '../../../support/inspecting/queue.js';

describeWithRedisServer("A waiter's inbox", () => {
  const fixture = LockFixture.use();

  async function scene(options: { commandTimeout?: number } = {}): Promise<{
    first: LockHandle;
    proxy: Network;
    client: LockClient;
    other: LockClient;
  }> {
    const [holder, other] = [fixture.client(), fixture.client()];
    const { proxy, client } = await fixture.clientBehindProxy(options);
    await openInboxes(fixture, client, other);
    return { first: await holder.acquire('order', { ttl: '1m' }), proxy, client, other };
  }

  test('reopens after a disconnect, requests all keys again, and receives the next grant', async () => {
    const { first, proxy, client } = await scene();
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' });
    const before = await untilQueued(fixture, 'order', 1);
    // The inbox must not reopen before it is seen closed.
    proxy.refuse();
    proxy.cut('messages');
    await untilListening(fixture, 1);
    const log = await fixture.commandLog();
    await proxy.accept();
    await untilListening(fixture, 2);
    await waitFor(async () => (await log.count('acquire')) >= 1);
    expect(await queueOf(fixture, 'order')).toEqual(before);
    await first.release();
    const lock = await acquiring;
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('reopens if it is disconnected while opening, and only then counts as open', async () => {
    const proxy = await fixture.proxy();
    const { prefix } = fixture;
    const store = new RedisLockStore({ connection: proxy.url, prefix, commandTimeoutMs: 10_000, warnings: console });
    const listening: Promise<number>[] = [];
    const opened = (): void => {
      listening.push(inboxes(fixture).then(({ length }) => length));
    };
    try {
      const inbox = store.grants('instance', { granted: () => {}, opened, refused: () => {} });
      await store.inspect('order');
      await fixture.redis.config('RESETSTAT');
      proxy.hold('answers');
      inbox.open();
      // It has subscribed, and asks whether it may publish.
      await waitFor(async () => (await callsOf(fixture, 'publish')) === 1);
      proxy.cut('messages');
      await untilListening(fixture, 0);
      const connectedAnew = async (): Promise<boolean> => / cmd=info /.test(String(await fixture.redis.client('LIST')));
      await waitFor(connectedAnew, { what: 'it is connected anew' });
      proxy.release('answers');
      await untilListening(fixture, 1);
      await waitFor(() => listening.length > 0);
      expect(await Promise.all(listening)).toEqual([1]);
    } finally {
      await store.close();
    }
  });

  test('may be disconnected when the grant is made, and the waiter still gets the lock', async () => {
    const { first, proxy, client } = await scene();
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    proxy.cut('messages');
    await first.release();
    const lock = await acquiring;
    await lock.extend();
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('may be down while others are served, and the waiter stays ahead of later waiters', async () => {
    const { first, proxy, client, other } = await scene();
    const late = fixture.client();
    await openInboxes(fixture, late);
    const mine = client.acquire('order', { ttl: '1m', wait: '1m' });
    const [member] = await untilQueued(fixture, 'order', 1);
    const [second, third] = [other.acquire('order', { wait: '1m' }), late.acquire('order', { wait: '1m' })];
    await untilQueued(fixture, 'order', 3);
    const inbox = inboxOf(fixture, String(member));

    proxy.refuse();
    proxy.cut('messages');
    await waitFor(async () => !(await inboxes(fixture)).includes(inbox));
    await first.release();
    // Nobody listens for it: it is passed over, and comes back when it asks.
    const theirs = await Promise.race([second, third]);
    await waitFor(async () => (await queueOf(fixture, 'order'))[0] === member);
    await proxy.accept();
    await waitFor(async () => (await inboxes(fixture)).includes(inbox));

    await theirs.release();
    const lock = await mine;
    expect(await queueOf(fixture, 'order')).toHaveLength(1);
    expect(await lock.release()).toBe('released');
    for (const each of [second, third]) await (await each).release();
    await fixture.expectNothingLeft();
  });

  test('is reopened if it is half open and Redis still counts it as a subscriber; meanwhile, polling finds the grants', async () => {
    const { first, proxy, client, other } = await scene({ commandTimeout: 300 });
    proxy.freeze('messages');
    const before = proxy.count('messages');
    expect(before).toBe(1);
    let held = first;
    for (let round = 0; round < 2; round++) {
      const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' });
      await untilQueued(fixture, 'order', 1);
      await held.release();
      const lock = await acquiring;
      expect(await withFrozenClock(async () => lock.release())).toBe('released');
      held = await other.acquire('order', { ttl: '1m' });
    }
    // The client suspects its silent inbox, and opens a new one.
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' });
    const [member] = await untilQueued(fixture, 'order', 1);
    const listening = async (): Promise<number> =>
      Number((await fixture.redis.pubsub('NUMSUB', inboxOf(fixture, String(member))))[1]);
    await waitFor(async () => (await listening()) >= 2, { what: 'the dead one and a new one' });
    const log = await fixture.commandLog();
    await waitFor(async () => (await log.count('acquire')) > 0);
    await held.release();
    const lock = await acquiring;
    expect(await withFrozenClock(async () => lock.release())).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('may be silent for a while: polling finds the lock, and the late message changes nothing', async () => {
    const { first, proxy, client, other } = await scene();
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    proxy.hold('messages');
    await first.release();
    const lock = await acquiring;
    await lock.extend();
    proxy.release('messages');
    await lock.extend();
    expect(lock.held).toBe(true);
    expect(await fixture.holds('order')).toEqual([expect.stringMatching(new RegExp(`/${lock.fencingToken}$`))]);
    proxy.hold('messages');
    expect(await lock.release()).toBe('released');
    const theirs = await other.acquire('order', { ttl: '1m' });
    proxy.release('messages');
    await theirs.extend();
    expect(await theirs.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('makes the waiter verify a grant before the work starts, if the inbox opened after the last attempt', async () => {
    const { first, proxy, client } = await scene({ commandTimeout: 10_000 });
    let obtained = false;
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' }).finally(() => (obtained = true));
    const [member = ''] = await untilQueued(fixture, 'order', 1);
    const log = await fixture.commandLog();
    // From now on, the client's commands get no reply.
    proxy.hold('answers');
    proxy.refuse();
    proxy.cut('messages');
    const listening = async (): Promise<boolean> => (await inboxes(fixture)).includes(inboxOf(fixture, member));
    await waitFor(async () => !(await listening()));
    await proxy.accept();
    await waitFor(listening);
    await first.release();
    await waitFor(async () => (await log.count('renew')) === 1);
    expect(obtained).toBe(false);
    proxy.release('answers');
    const lock = await acquiring;
    expect(await fixture.holds('order')).toEqual([`${member}/${lock.fencingToken}`]);
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('may deliver a grant that has expired, and the waiter does not work under it without checking', async () => {
    const { first, proxy, client } = await scene({ commandTimeout: 10_000 });
    let obtained = false;
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' }).finally(() => (obtained = true));
    await untilQueued(fixture, 'order', 1);
    const log = await fixture.commandLog();
    proxy.hold('messages');
    proxy.hold('answers');
    await first.release();
    const [grant] = (await fixture.fields('order')).filter((field) => field !== '@until');
    const until = Number(await fixture.redis.hget(fixture.redisKey('order'), '@until'));
    await waitFor(async () => Number((await fixture.redis.time())[0]) * 1_000 > until + 1_000);
    proxy.release('messages');
    await waitFor(async () => (await log.count('renew')) === 1);
    expect(obtained).toBe(false);
    proxy.release('answers');
    const lock = await acquiring;
    await lock.extend();
    expect(grant).not.toMatch(new RegExp(`/${lock.fencingToken}$`));
    expect(await fixture.holds('order')).toEqual([expect.stringMatching(new RegExp(`/${lock.fencingToken}$`))]);
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test("may deliver a grant that is older than the waiter's last reply, and the waiter ignores it", async () => {
    const { first, client } = await scene();
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' });
    const [member = ''] = await untilQueued(fixture, 'order', 1);
    const log = await fixture.commandLog();
    const name = fixture.redisKey('order');
    for (const token of [1_000, first.fencingToken - 1, first.fencingToken]) {
      expect(await fixture.redis.publish(inboxOf(fixture, member), `${token} ${member} ${name}`)).toBe(1);
    }
    // The stale grants are neither accepted nor released, and don't cause an early poll.
    await waitFor(async () => (await log.count('acquire')) > 0);
    expect(new Set(await log.scripts())).toEqual(new Set(['acquire']));
    expect(await queueOf(fixture, 'order')).toEqual([member]);
    await first.release();
    await (await acquiring).release();
    await fixture.expectNothingLeft();
  });
});
