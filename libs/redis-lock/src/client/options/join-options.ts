import type { LockSettings } from '../../engine/model/settings.js';
import type { Subject } from '../../shared/invalid-option.js';
import type { LockOptions } from './lock-options.js';
import { resolveLockSettings } from './lock-settings.js';

/** Options for joining a lock: the lease of the process that joins. */
export type JoinOptions = Pick<LockOptions, 'ttl' | 'renew' | 'maxHold' | 'watchTransactions'>;

/** @throws LockArgumentError */
export function resolveJoinSettings(
  options: JoinOptions | undefined,
  defaults: LockSettings,
  subject: Subject,
): LockSettings {
  const settings = resolveLockSettings(options, defaults, subject, { at: 'join' });
  return { ...settings, minHoldMs: 0, share: undefined };
}
