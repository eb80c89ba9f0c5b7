import { HANDED_OFF } from '../../store/layout.js';
import type { LockKey } from '../key/lock-key.js';
import type { LockRunner } from '../running/lock-runner.js';
import type { EndOutcome } from './end-cooldown.js';
import { reportForcedRelease } from './forced-release.js';
import { requireAdmin } from './require-admin.js';

/**
 * The token under which a lock is held or handed off; 0 if it's free. It tells one hand-off from a later one.
 * @internal
 */
export async function readToken(core: LockRunner, key: string): Promise<number> {
  const state = await core.callStore(key, async (store) => store.inspect(key), { once: true });
  return state.status === 'free' ? 0 : state.token;
}

/**
 * Ends the hand-off that an operator has seen. A forced release would also hit a process that has just joined, so this
 * releases only the member that stands for the hand-off.
 * @throws the same errors as `endCooldown`.
 * @internal
 */
export async function endHandOff(core: LockRunner, name: LockKey, token: number, by: string): Promise<EndOutcome> {
  const { text: key } = name;
  const { store } = core.deps;
  const admin = requireAdmin(store, key);
  const send = async <T>(command: () => Promise<T>): Promise<T> => core.callStore(key, command, { once: true });
  const { status } = await send(async () => store.release({ key, member: HANDED_OFF, token, minHoldMs: 0 }));
  if (status === 'lost') {
    const { handedOff } = await send(async () => admin.describe(key));
    return handedOff && (await readToken(core, key)) === token ? 'unsupported' : 'over';
  }
  reportForcedRelease(core, name, by, { released: [], removed: [], limit: undefined, reopened: true });
  return 'ended';
}
