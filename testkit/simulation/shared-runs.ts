import type { LockHandle } from 'nestjs-redis-lock';
import type { Caller } from './callers.ts';
import { ALONE, Violation } from './ledger.ts';
import { EVENT } from './events.ts';
import type { Request } from './operations.ts';

/** Thrown by a run that ends some time after losing its lock. */
class EndedLate extends Error {}

/**
 * Shares a run with other callers in the same process. If the run outlasts its lock, the callers that joined it must
 * not wait for it to end.
 */
export async function coalesce(caller: Caller, { key, options }: Request) {
  const { world, name } = caller;
  const mode = caller.any(['running', 'next'] as const);
  const limit = caller.any([{ maxHold: 100 }, { ttl: 400, renew: false }, {}]);
  const calledAt = world.scheduler.now;
  let isMine = false;
  const work = async (lock: LockHandle) => {
    isMine = true;
    const startedAt = world.scheduler.now;
    await caller.criticalSection(lock, ALONE, async () =>
      world.sleep(caller.random() * (caller.random() < 0.15 ? 600 : 3)),
    );
    if (!lock.signal.aborted) return startedAt;
    await world.sleep(10);
    throw new EndedLate(name);
  };
  try {
    const startedAt = await caller.client.run(key, work, { ...options, ...limit, coalesce: mode });
    if (!isMine) world.note(EVENT.sharedResult, () => `${name} gets the result of a shared run of "${key}"`);
    if (mode === 'next' && startedAt < calledAt) {
      world.violated(new Violation('coalesce', `${name} wants the next run of "${key}", but gets an earlier one`));
    }
  } catch (error) {
    if (!(error instanceof EndedLate)) throw error;
    if (isMine) return;
    const what = `${name} waited for the run of ${error.message} after it had lost "${key}"`;
    world.violated(new Violation('coalesce', what));
  }
}
