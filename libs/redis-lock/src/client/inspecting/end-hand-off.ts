import { HANDED_OFF } from '../../store/layout.js';
import type { LockKey } from '../key/lock-key.js';
import type { LockRunner } from '../running/lock-runner.js';
import type { EndOutcome } from './end-cooldown.js';
import { reportForcedRelease } from './forced-release.js';
import { requireAdmin } from './require-admin.js';

/**
 * Ends a lock's hand-off. A forced release would also hit a process that has just joined, so this releases only the
 * member that stands for the hand-off.
 * @throws the same errors as `endCooldown`.
 * @internal
 */
export async function endHandOff(core: LockRunner, name: LockKey, by: string): Promise<EndOutcome> {
  const { text: key } = name;
  const { store } = core.deps;
  const admin = requireAdmin(store, key);
  const send = async <T>(command: () => Promise<T>): Promise<T> => core.callStore(key, command, { once: true });
  const { status } = await send(async () => store.release({ key, member: HANDED_OFF, minHoldMs: 0 }));
  if (status === 'lost') return (await send(async () => admin.describe(key))).handedOff ? 'unsupported' : 'over';
  reportForcedRelease(core, name, by, { released: [], removed: [], limit: undefined, reopened: true });
  return 'ended';
}
