import type { Warnings } from '../shared/warnings.js';
import type { LockStore } from '../store/lock-store.js';
import type { ClientSettings } from './model/settings.js';
import type { Standby } from './holding/standby.js';
import type { Observers } from './observing/create-monitor.js';

/** The options of a {@link LockEngine}. */
export interface EngineOptions {
  readonly store: LockStore;
  readonly settings: ClientSettings;
  readonly warnings: Warnings;
  readonly observers: Observers;
  /** Renews leases while this thread is blocked. */
  readonly standby?: Standby | undefined;
}
