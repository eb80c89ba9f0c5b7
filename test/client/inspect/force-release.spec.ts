import { describe, expect, test } from '@jest/globals';
import { StoreFixture } from '../../store/redis/store-fixture.js';
import { expectBetween } from '../../support/assertions/bounds.js';
import { aborted, recordEvents, rejection } from '../../support/assertions/outcomes.js';
import { inboxOf, openInboxes, queueOf, untilListening, untilQueued } from '../../support/inspecting/queue.js';
import { keptBy } from '../../support/fixtures/redis-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';
import { waitFor } from '../../support/time/wait-for.js';

describeWithRedis('forceRelease', () => {
  const fixture = StoreFixture.use();

  test.each([{}, { permits: 1 }])("ends the client's own hold at once, before it has subscribed: %j", async (kind) => {
    const client = fixture.client();
    const lock = await client.acquire('deploy', { ...kind, ttl: '10m', renew: false });
    const { released } = await client.forceRelease('deploy', { by: 'Ann' });
    expect(released).toMatchObject([{ told: true, noticesWithinMs: 0 }]);
    expect(lock.signal.reason).toMatchObject({ code: 'LOCK_LOST', reason: 'forced', by: 'Ann' });
    expect(await client.tryRun('deploy', () => 1, kind)).toEqual({ ran: true, value: 1 });
  });

  test("notifies the holder at once with the operator's name, and grants the lock to the next waiter", async () => {
    const [holder, next, admin] = [fixture.client(), fixture.client(), fixture.client()];
    await openInboxes(fixture, holder, next);
    const [lost, forced] = [recordEvents(holder, 'lost'), recordEvents(admin, 'forced')];
    const lock = await holder.acquire('order:7', { ttl: '1m' });
    const waiting = next.acquire('order:7', { wait: '1m' });
    await untilQueued(fixture, 'order:7', 1);
    const [member = ''] = (await fixture.holds('order:7')).map((field) => field.split('/')[0]);
    const { released, removed } = await admin.forceRelease('order:7', { by: 'Ann 😀 (support)' });

    expect(released).toMatchObject([
      { member, token: lock.fencingToken, mode: 'lock', told: true, noticesWithinMs: 0 },
    ]);
    expect(removed).toEqual([]);
    const { reason } = await aborted(lock);
    expect(reason).toMatchObject({ code: 'LOCK_LOST', reason: 'forced', by: 'Ann 😀 (support)' });
    expect(lock.held).toBe(false);
    expect(lost).toMatchObject([{ key: 'order:7', reason: 'forced', fencingToken: lock.fencingToken }]);
    const event = { key: 'order:7', template: 'order:<>', by: 'Ann 😀 (support)', released: [member], removed: [] };
    expect(forced).toEqual([event]);
    expect([...fixture.warnings].sort()).toEqual([
      `[FORCE_RELEASED] Ann 😀 (support) force-released lock "order:7", held by ${member}.`,
      expect.stringMatching(
        /^\[LOCK_LOST\] Lock "order:7".*was lost: it was released with "forceRelease" by Ann 😀 \(support\)/,
      ),
    ]);

    const successor = await waiting;
    expect(successor.fencingToken).toBeGreaterThan(lock.fencingToken);
    expect(await lock.release()).toBe('lost');
    await expect(lock.extend()).rejects.toMatchObject({ reason: 'forced' });
    expect(await admin.isLocked('order:7')).toBe(true);
    expect(await successor.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test("aborts the signal of run, which then fails with the operator's name", async () => {
    const [holder, admin] = [fixture.client(), fixture.client()];
    await openInboxes(fixture, holder);
    const running = holder.run('order', async (lock) => {
      await admin.forceRelease('order', { by: 'ann' });
      await aborted(lock);
      return 'done';
    });
    expect(await rejection(running)).toMatchObject({ reason: 'forced', by: 'ann', result: 'done' });
    await fixture.expectNothingLeft();
  });

  test('notifies all readers of one member, and leaves other readers alone', async () => {
    const [client, other, admin] = [fixture.client(), fixture.client(), fixture.client()];
    const catalogue = client.readWrite('catalogue');
    const writer = await other.readWrite('catalogue').write.acquire({ ttl: '1m' });
    const reading = Array.from({ length: 5 }, async () => catalogue.read.acquire({ wait: '1m' }));
    await untilQueued(fixture, 'catalogue', 1);
    await writer.release();
    const readers = await Promise.all(reading);
    const elsewhere = await other.readWrite('catalogue').read.acquire();
    const { holders } = await admin.inspect('catalogue');
    expect(holders).toHaveLength(2);
    const [member = ''] = holders
      .filter(({ token }) => token <= (readers[0]?.fencingToken ?? 0))
      .map((one) => one.member);
    expect((await admin.forceRelease('catalogue', { member })).released).toMatchObject([{ member, mode: 'read' }]);
    const reasons = await Promise.all(readers.map(async (lock) => aborted(lock)));
    expect(reasons.map(({ reason }) => reason)).toEqual(
      readers.map(() => expect.objectContaining({ reason: 'forced' })),
    );
    expect(elsewhere.held).toBe(true);
    expect(await elsewhere.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('grants the released permits of a semaphore to its waiters', async () => {
    const [client, next, admin] = [fixture.client(), fixture.client(), fixture.client()];
    await openInboxes(fixture, client);
    const options = { permits: 2, ttl: '1m' } as const;
    const locks = [await client.acquire('uploads', options), await client.acquire('uploads', options)];
    const waiting = [1, 2].map(async () => next.acquire('uploads', { ...options, wait: '1m', fair: true }));
    await untilQueued(fixture, 'uploads', 2);
    expect((await admin.forceRelease('uploads')).released).toMatchObject([{ told: true }, { told: true }]);
    await Promise.all(locks.map(async (lock) => aborted(lock)));
    for (const lock of await Promise.all(waiting)) expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('takes a joined lock from all its holders', async () => {
    const [client, other, admin] = [fixture.client(), fixture.client(), fixture.client()];
    await openInboxes(fixture, client, other);
    const lock = await client.acquire('order', { ttl: '1m' });
    const joined = await other.join(lock.serialize(), { ttl: '1m' });
    expect((await admin.forceRelease('order')).released).toMatchObject([{ told: true }, { told: true }]);
    for (const each of [lock, joined]) expect((await aborted(each)).reason).toMatchObject({ reason: 'forced' });
    await fixture.expectNothingLeft();
  });

  test('ends a cooldown, and logs it', async () => {
    const [client, admin] = [fixture.client(), fixture.client()];
    const forced = recordEvents(admin, 'forced');
    await (await client.acquire('report', { minHold: '1m' })).release();
    expect(await admin.forceRelease('report', { by: 'ann' })).toEqual({ released: [], removed: [] });
    expect(await client.isLocked('report')).toBe(false);
    expect(fixture.warnings).toEqual(['[FORCE_RELEASED] ann force-released lock "report", which nobody held.']);
    expect(await admin.forceRelease('report')).toEqual({ released: [], removed: [] });
    expect(forced).toHaveLength(1);
    await fixture.expectNothingLeft();
  });

  test('rejects the callers of a waiting member at once, and keeps the member out of the queue', async () => {
    const [holder, crowd, admin] = [fixture.client(), fixture.client(), fixture.client()];
    await openInboxes(fixture, crowd);
    const lock = await holder.acquire('order', { ttl: '1m' });
    const waiting = [1, 2, 3].map(async () => rejection(crowd.acquire('order', { wait: '5m' })));
    const [member = ''] = await untilQueued(fixture, 'order', 1);
    expect(await admin.forceRelease('order', { member, by: 'ann' })).toEqual({ released: [], removed: [member] });
    for (const error of await Promise.all(waiting)) {
      const message = expect.stringContaining('ann removed this caller from the queue with "forceRelease"');
      expect(error).toMatchObject({ code: 'LOCK_BUSY', details: message });
    }
    expect(await queueOf(fixture, 'order')).toEqual([]);
    expect(lock.held).toBe(true);
    const again = crowd.acquire('order', { wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    await lock.release();
    await (await again).release();
    await fixture.expectNothingLeft();
  });

  test('passes an unconfirmed grant to the next waiter', async () => {
    const token = await fixture.acquire('first#1', { key: 'order' });
    fixture.store.grants('silent', { granted: () => {}, opened: () => {}, refused: () => {} }).open();
    await untilListening(fixture, 1);
    const queued = { key: 'order', member: 'silent#1', leaseMs: 60_000, withinMs: 10_000, queue: {} };
    await fixture.store.acquire(queued);
    const next = fixture.client().acquire('order', { wait: '1m' });
    await untilQueued(fixture, 'order', 2);
    await fixture.release(token, { key: 'order', member: 'first#1' });
    const { released } = await fixture.client().forceRelease('order');
    expect(released).toMatchObject([{ member: 'silent#1', confirmed: false, told: true }]);
    expect(await (await next).release()).toBe('released');
  });

  test('ignores a malformed notification', async () => {
    const holder = fixture.client();
    await openInboxes(fixture, holder);
    const lock = await holder.acquire('order', { ttl: '1m' });
    const [member = ''] = (await fixture.holds('order')).map((field) => field.split('/')[0] ?? '');
    const inbox = inboxOf(fixture, member);
    const name = fixture.redisKey('order');
    for (const message of ['forced', `forced ${member}`, `forced ${member} %`, `forces ${member} x ${name}`]) {
      await fixture.redis.publish(inbox, message);
    }
    await fixture.redis.publish(inbox, `forced ${member.replace(/\d+$/, '999')} x ${name}`);
    const other = await holder.acquire('other');
    await other.release();
    expect(lock.held).toBe(true);
    // Not encoded as it should be.
    await fixture.redis.publish(inbox, `forced ${member} %x ${name}`);
    await waitFor(() => !lock.held);
  });

  test.each([
    [{ by: '' }, /"by"/],
    [{ by: 7 as never }, /"by" must be .*\(got 7\)/],
    [{ by: '\ud83d' }, /"by"/],
    [{ member: '' }, /"member"/],
    [{ member: 'a b' }, /"member"/],
    [{ force: true } as never, /unknown option "force"/],
  ])('rejects the options %j', async (options: object, message) => {
    expect(await rejection(fixture.client().forceRelease('order', options))).toMatchObject({
      code: 'LOCK_ARGUMENT',
      details: expect.stringMatching(message),
    });
  });
});

describe('forceRelease (timing)', () => {
  const fixture = VirtualFixture.use();

  test('cannot notify a holder that never waited until it has held a lock for more than a second', async () => {
    const [holder, admin] = [fixture.client(), fixture.client()];
    for (let n = 0; n < 20; n++) await holder.run('short', () => undefined);
    const lock = await holder.acquire('order', { ttl: '1m' });
    await fixture.sleep(990);
    const early = await admin.forceRelease('order');
    expect(early.released).toMatchObject([{ told: false }]);
    const noticesWithinMs = early.released[0]?.noticesWithinMs;
    expectBetween(noticesWithinMs, 59_007, 59_010);
    const [, seconds] =
      /could not be notified and may not find out for (\d+) s\.$/.exec(fixture.warnings.at(-1) ?? '') ?? [];
    expect(Number(seconds)).toBe(Math.ceil(Number(noticesWithinMs) / 1_000));
    expect(await lock.release()).toBe('lost');

    const second = await holder.acquire('order', { ttl: '1m' });
    await waitFor(async () => (await fixture.redis.pubsub('CHANNELS', `${fixture.prefix}:inbox:*`)).length === 1);
    expect((await admin.forceRelease('order')).released).toMatchObject([{ told: true }]);
    await aborted(second);
    await fixture.expectNothingLeft();
  });

  test('notifies a client each time, and leaves nothing in it, while it holds another lock', async () => {
    const [holder, admin] = [fixture.client(), fixture.client()];
    await holder.acquire('stock', { ttl: '1m' });
    await fixture.sleep(2_500);
    const forceOnce = async (): Promise<string[]> => {
      const lock = await holder.acquire('order');
      await admin.forceRelease('order');
      await fixture.sleep(10);
      expect(lock.lost).toMatchObject({ reason: 'forced' });
      return keptBy(holder);
    };
    const keptAtFirst = await forceOnce();
    expect(await forceOnce()).toEqual(keptAtFirst);
  });
});

describe('forceRelease on Redlock, if the holder lacks a server', () => {
  const fixture = VirtualFixture.use('redlock');

  /** A holder and a waiter, after the first server has lost the lock. */
  async function contend() {
    const admin = fixture.client();
    const lock = await fixture.client().acquire('order', { ttl: '5m' });
    const waiting = fixture
      .client()
      .run('order', () => 'ran', { wait: '1m' })
      .catch((error: unknown) => error);
    await fixture.sleep(3_000); // until the holder listens
    const [holder = ''] = Object.keys(await fixture.redis.hgetall(fixture.redisKey('order')))[0]?.split('/') ?? [];
    const [waiter = ''] = await queueOf(fixture, 'order');
    await fixture.redis.del(fixture.redisKey('order'));
    return { admin, lock, waiting, holder, waiter };
  }

  test('removes a waiter whose attempt has taken that server', async () => {
    const { admin, lock, waiting, waiter } = await contend();
    await fixture.redis.hset(fixture.redisKey('order'), `${waiter}/${lock.fencingToken + 100}`, '1');
    await fixture.redis.pexpire(fixture.redisKey('order'), 30_000);
    expect(await admin.forceRelease('order', { member: waiter })).toEqual({ released: [], removed: [waiter] });
    expect(await waiting).toMatchObject({ code: 'LOCK_BUSY' });
    expect(await lock.release()).toBe('released');
  });

  test('releases the holder although that server has it queued', async () => {
    const { admin, lock, waiting, holder } = await contend();
    await fixture.redis.zadd(`${fixture.redisKey('order')}:queue`, Date.now() * 1_000, holder);
    const forced = await admin.forceRelease('order', { member: holder });
    expect(forced).toMatchObject({ released: [{ member: holder, told: true }], removed: [] });
    await aborted(lock);
    expect([await waiting, lock.lost?.reason]).toEqual(['ran', 'forced']);
  });
});
