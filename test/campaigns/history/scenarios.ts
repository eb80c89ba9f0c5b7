import type { LockHandle } from 'nestjs-redis-lock';
import { waitFor } from '../../support/time/wait-for.js';
import { KEY, type Actor, type Harness } from './harness.js';

const LONG = { ttl: '1m', wait: '1m' } as const;

/** What is played on a harness; whoever is in a critical section at its end is in it until then. */
export type Scenario = (harness: Harness) => Promise<void>;

/** A release that comes after its lease has ended, when another caller has the lock. */
export const lateRelease: Scenario = async (harness) => {
  const release = await keepRelease(harness);
  await release();
  const third = await harness.actor();
  await harness.enter('third', third.client.tryAcquire(KEY, { ttl: LONG.ttl }));
};

/** The same, when one more waits for it. */
export const lateReleaseBeforeAWaiter: Scenario = async (harness) => {
  const release = await keepRelease(harness);
  const third = await harness.actor();
  harness.waits('third', third.client.acquire(KEY, LONG));
  await harness.untilQueued(1);
  await harness.untilListening(third);
  await release();
  await harness.untilReceived();
};

/** The lease of a holder that is cut off ends, and the next one gets in. Returns what lets the release through. */
async function keepRelease(harness: Harness): Promise<() => Promise<void>> {
  const [late, next] = [await harness.actor(), await harness.actor()];
  const lock = await late.client.acquire(KEY, { ttl: 2_000 });
  const waiting = next.client.acquire(KEY, LONG);
  await harness.untilQueued(1);
  await harness.untilListening(next);
  late.network.hold('commands');
  await harness.enter('next', waiting);
  await waitFor(() => lock.lost);
  return async () => {
    late.network.release('commands');
    await harness.untilQuiet(late);
  };
}

/** A holder that is cut off goes on beyond the end of its lease. */
export const cutOffHolder: Scenario = async (harness) => {
  const [cutOff, next] = [await harness.actor(), await harness.actor()];
  await harness.enter('cut off', cutOff.client.acquire(KEY, { ttl: 2_000 }));
  const waiting = next.client.acquire(KEY, LONG);
  await harness.untilQueued(1);
  cutOff.network.hold('commands');
  await harness.enter('next', waiting);
};

/** The `acquired` reply arrives when half of the lease is over. */
export const lateAnswer: Scenario = async (harness) => {
  const [late, next] = [await harness.actor(), await harness.actor()];
  late.network.hold('answers');
  const acquiring = late.client.acquire(KEY, { ttl: 4_000, renew: false });
  await waitFor(async () => harness.redis.exists(harness.lock).then(Boolean));
  const waiting = next.client.acquire(KEY, LONG);
  await waitFor(async () => (await harness.redis.pttl(harness.lock)) < 2_000);
  late.network.release('answers');
  await harness.enter('late', acquiring);
  await harness.enter('next', waiting);
};

/** What an earlier caller has left behind is given back once more when a later one has the lock. */
export const repeatedLeave: Scenario = async (harness) => {
  // The later one has to be in by then, on a busy machine too.
  const backoff = { initial: '10s', max: '10s' } as const;
  const [late, next] = [await harness.actor({ backoff }), await harness.actor()];
  await harness.listen(late);
  const caller = new AbortController();
  const isThere = async (): Promise<boolean> => (await harness.redis.exists(harness.lock)) === 1;
  late.network.hold('answers');
  const abandoned = late.client.acquire(KEY, { ...LONG, signal: caller.signal }).catch(() => undefined);
  await waitFor(isThere);
  caller.abort();
  await abandoned;
  await waitFor(async () => !(await isThere()));
  late.network.cut();
  late.network.release('answers');
  await harness.untilConnected(late);
  // The inbox reconnects too, and its commands must not pass for the repeated release.
  await harness.listen(late);
  await harness.enter('late', late.client.acquire(KEY, LONG));
  await harness.untilQuiet(late);
  await harness.untilSent(late);
  await harness.enter('next', next.client.tryAcquire(KEY, { ttl: LONG.ttl }));
};

/** A grant arrives after it has expired, when another caller has the lock. */
export const lateGrant: Scenario = async (harness) => {
  const late = await missTheGrant(harness);
  late.network.release('messages');
  await harness.untilReceived();
  late.network.release('commands');
  await harness.untilQuiet(late);
};

/** A waiter that is cut off is granted the lock and misses that, and the next one gets in. */
async function missTheGrant(harness: Harness): Promise<Actor> {
  const [first, late, next] = [await harness.actor(), await harness.actor(), await harness.actor()];
  const lock = await first.client.acquire(KEY, LONG);
  harness.waits('late', late.client.acquire(KEY, LONG));
  await harness.untilQueued(1);
  await harness.untilListening(late);
  await harness.untilQuiet(late);
  const waiting = next.client.acquire(KEY, LONG);
  await harness.untilQueued(2);
  late.network.hold('commands', 'messages');
  await lock.release();
  await harness.enter('next', waiting);
  return late;
}

/** A grant that was confirmed is held for longer than one that was not. */
export const confirmedGrant: Scenario = async (harness) => {
  const [first, granted, next] = [await harness.actor(), await harness.actor(), await harness.actor()];
  const lock = await first.client.acquire(KEY, LONG);
  const waiting = granted.client.acquire(KEY, LONG);
  await harness.untilQueued(1);
  await harness.untilListening(granted);
  granted.network.hold('commands');
  await lock.release();
  const voidAt = Number(await harness.redis.hget(harness.lock, '@until'));
  granted.network.release('commands');
  await harness.enter('granted', waiting);
  await waitFor(async () => {
    const [seconds, micros] = (await harness.redis.time()).map(Number) as [number, number];
    return seconds * 1_000 + micros / 1_000 > voidAt;
  });
  await harness.enter('next', next.client.tryAcquire(KEY, { ttl: LONG.ttl }));
};

/** Callers of one process follow each other while the counter is ahead of the clock, as after a failover. */
export const handOver: Scenario = async (harness) => {
  const [one, other] = [await harness.actor(), await harness.actor()];
  await harness.redis.set(`${harness.prefix}:fence`, 8e15);
  for (let round = 0; round < 5; round++) {
    await harness.enter('first', one.client.acquire(KEY, LONG));
    const waiting = one.client.acquire(KEY, LONG);
    // Two hand-overs, because the next even token would be above a single one by chance.
    const last = one.client.acquire(KEY, LONG);
    await harness.leaveAndRelease('first');
    await harness.enter('second', waiting);
    await harness.leaveAndRelease('second');
    await harness.enter('third', last);
    await harness.leaveAndRelease('third');
    await harness.enter('other', other.client.acquire(KEY, LONG));
    await harness.leaveAndRelease('other');
  }
};

/**
 * The reply to the attempt that queued a waiter arrives after the waiter has received its grant, while it confirms
 * that grant.
 */
export const answerBehindGrant: Scenario = async (harness) => {
  const [first, late, next] = [await harness.actor(), await harness.actor(), await harness.actor()];
  // Its inbox is open from now on.
  let lock: LockHandle = await first.client.acquire(KEY, LONG);
  const earlier = late.client.acquire(KEY, LONG);
  await harness.untilListening(late);
  await harness.untilQuiet(late);
  await lock.release();
  await (await earlier).release();

  lock = await first.client.acquire(KEY, LONG);
  late.network.hold('answers');
  const waiting = late.client.acquire(KEY, LONG);
  await harness.untilQueued(1);
  const asked = late.network.passed('commands');
  await lock.release();
  await waitFor(() => late.network.passed('commands') > asked);
  late.network.release('answers');
  await harness.enter('late', waiting);
  await harness.untilQuiet(late);
  await harness.enter('next', next.client.tryAcquire(KEY, { ttl: LONG.ttl }));
};
