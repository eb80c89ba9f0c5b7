import { COOLDOWN_HOLDER } from '../../shared/holder-messages.js';
import { time } from '../../shared/time.js';
import type { LockKey } from '../key/lock-key.js';
import type { LockRunner } from '../running/lock-runner.js';
import { reportForcedRelease } from './forced-release.js';
import { requireAdmin } from './require-admin.js';

/** How much the end of one cooldown may differ between two looks, in ms. */
const MARGIN_MS = 1_000;

/**
 * `over` if there was nothing left to end, and `unsupported` if the store can't do it without removing holders.
 * @internal
 */
export type EndOutcome = 'ended' | 'over' | 'unsupported';

/**
 * Ends the cooldown that an operator has seen. A forced release would also hit a holder that has just followed it, so
 * this sends only commands that can't remove a holder.
 * @param seenUntil when that cooldown ends, in ms since the epoch. One that ends later has begun since, and is spared.
 * @throws LockUnavailableError, LockShutdownError. LockArgumentError if the store has no `admin` capability.
 * @internal
 */
export async function endCooldown(core: LockRunner, name: LockKey, seenUntil: number, by: string): Promise<EndOutcome> {
  const { text: key } = name;
  const { store } = core.deps;
  const admin = requireAdmin(store, key);
  const send = async <T>(command: () => Promise<T>): Promise<T> => core.callStore(key, command, { once: true });
  const findSeen = async (): Promise<{ hasShares: boolean } | undefined> => {
    const askedAt = time.wallNow();
    const { restMs, limit, restingPermits } = await send(async () => admin.describe(key));
    const isSeen = restMs !== undefined && askedAt + restMs <= seenUntil + MARGIN_MS;
    return isSeen ? { hasShares: (limit ?? restingPermits) !== undefined } : undefined;
  };
  const force = async (): Promise<boolean> =>
    (await send(async () => admin.force({ key, member: COOLDOWN_HOLDER, by }))).reopened;
  const shorten = async (): Promise<boolean> => {
    const { status } = await send(async () => store.release({ key, member: COOLDOWN_HOLDER, token: 0, minHoldMs: 0 }));
    // This removes nobody, but passes the free lock to the first waiter. If it fails, that waiter's next poll does.
    if (status !== 'lost') await force().catch(() => undefined);
    return status !== 'lost';
  };

  const seen = await findSeen();
  if (!seen) return 'over';
  if (!(await (seen.hasShares ? force() : shorten()))) return (await findSeen()) ? 'unsupported' : 'over';
  reportForcedRelease(core, name, by, { released: [], removed: [], limit: undefined, reopened: true });
  return 'ended';
}
