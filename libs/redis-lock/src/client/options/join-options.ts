import type { LockSettings } from '../../engine/model/settings.js';
import type { LockOptions } from './lock-options.js';
import { resolveLockSettings } from './lock-settings.js';

/** Options for joining a lock: the lease of the process that joins. */
export type JoinOptions = Pick<LockOptions, 'ttl' | 'renew' | 'maxHold' | 'watchTransactions'>;

/** @throws LockArgumentError */
export function resolveJoinSettings(
  options: JoinOptions | undefined,
  defaults: LockSettings,
  lock: string,
): LockSettings {
  const settings = resolveLockSettings(options, defaults, lock, { at: 'join', where: `Lock "${lock}": join` });
  return { ...settings, minHoldMs: 0, share: undefined };
}
