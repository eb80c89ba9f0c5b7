import type { Deadlines } from '../../shared/deadlines.js';
import type { LockStore } from '../../store/lock-store.js';
import type { WithCommandTimeout } from './command-timeout.js';
import type { Releases } from './releases.js';
import type { ClientSettings } from '../model/settings.js';

/** The dependencies that all locks of a client share. */
export interface EngineDeps {
  readonly store: LockStore;
  readonly settings: ClientSettings;
  /** The timers for command timeouts and wait deadlines. */
  readonly deadlines: Deadlines;
  readonly withCommandTimeout: WithCommandTimeout;
  readonly releases: Releases;
  /** Returns the name of a new member of this client. That of an election's candidate has a mark. */
  readonly newMember: (isCandidate?: boolean) => string;
}
