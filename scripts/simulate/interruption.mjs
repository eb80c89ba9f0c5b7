import { ALONE, Violation } from './ledger.mjs';

/**
 * @typedef {import('./callers.mjs').Caller} Caller
 * @typedef {import('nestjs-redis-lock').LockHandle} LockHandle
 */

const TTL_MS = 10_000;

/** The longest interruption: a good deal less than half of the lease, but more than a grant lasts. */
const INTERRUPTION_MS = 3_500;

/**
 * Is blocked or cut off while it holds a lock, and must keep it. Only for plans in which nothing else goes wrong.
 *
 * @param {Caller} caller
 * @param {import('./operations.mjs').Request} request
 */
export async function survive(caller, { key, options: { wait } }) {
  const { world, name, client, random } = caller;
  const { scheduler, network, machine } = world;
  const renew = random() < 0.7;
  const work = async (/** @type {LockHandle} */ lock) => {
    // The interruptions of two callers would add up. Most holders have none, or it would always hit the first, on a free key.
    if (scheduler.now < world.interruptedUntil || random() < 0.9) return;
    const beforeMs = renew && random() < 0.3 ? random() * TTL_MS : 0;
    const ms = (1 - random() ** 3) * INTERRUPTION_MS;
    const afterMs = random() * (renew ? TTL_MS : 100);
    world.interruptedUntil = scheduler.now + beforeMs + ms + afterMs + TTL_MS / 2;
    if (beforeMs > 0) await world.sleep(beforeMs);
    const isBlocked = world.store !== undefined || random() < 0.5;
    const what = `${isBlocked ? 'blocked' : 'cut off'} for ${ms.toFixed(0)} ms`;
    world.note(5, () => `FAULT: ${name} is ${what}`);
    const restore = network.partition((line) => !isBlocked && line.machine === machine);
    if (isBlocked) machine.stoppedUntil = scheduler.now + ms;
    await world.sleep(ms);
    restore();
    await world.sleep(afterMs);
    if (!lock.held) world.violated(new Violation('ttl', `${name} was ${what}, and lost a lock of ${TTL_MS} ms`));
  };
  const options = { ttl: TTL_MS, wait, renew };
  const kinds = world.plan.topology === 'redlock' ? [{}] : [{}, {}, { fair: true }];
  if (kinds.length > 1 && random() < 0.3)
    await caller.hold(client.acquire('one', { ...options, permits: 1 }), ALONE, work);
  else await caller.hold(client.acquire(key, { ...options, ...caller.any(kinds) }), ALONE, work);
}
