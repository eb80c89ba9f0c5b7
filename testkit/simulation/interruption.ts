import type { LockHandle } from 'nestjs-redis-lock';
import type { Caller } from './callers.ts';
import { ALONE, Violation } from './ledger.ts';
import { EVENT } from './events.ts';
import type { Request } from './operations.ts';

const TTL_MS = 10_000;

/** The longest interruption: well under half the lease, but longer than a grant lasts. */
const INTERRUPTION_MS = 3_500;

/** Blocks or cuts off a holder, and checks that it keeps its lock. Only for plans with no other faults. */
export async function survive(caller: Caller, { key, options: { wait } }: Request) {
  const { world, name, client, random } = caller;
  const { scheduler, network, machine } = world;
  const renew = random() < 0.7;
  const work = async (lock: LockHandle) => {
    // Interrupt one caller at a time, or the interruptions would add up. Skip most holders, or the interruption would
    // always hit the first one, which acquired a free key.
    if (scheduler.now < world.interruptedUntil || random() < 0.9) return;
    const beforeMs = renew && random() < 0.3 ? random() * TTL_MS : 0;
    const ms = (1 - random() ** 3) * INTERRUPTION_MS;
    const afterMs = random() * (renew ? TTL_MS : 100);
    world.interruptedUntil = scheduler.now + beforeMs + ms + afterMs + TTL_MS / 2;
    if (beforeMs > 0) await world.sleep(beforeMs);
    const isBlocked = world.store !== undefined || random() < 0.5;
    const what = `${isBlocked ? 'blocked' : 'cut off'} for ${ms.toFixed(0)} ms`;
    world.note(EVENT.fault, () => `FAULT: ${name} is ${what}`);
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
