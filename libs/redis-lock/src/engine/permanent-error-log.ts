import { LockUnavailableError } from '../shared/lock.errors.js';
import { isLogged } from '../shared/logger.js';
import type { Warnings } from '../shared/warnings.js';

/** How many different warnings are logged. A reason may name a key, so there could be any number of them. */
const MAX_WARNINGS = 20;

/**
 * Logs each error that a retry won't fix, once. An HTTP response doesn't show the error's message, so it would go
 * unnoticed.
 */
export class PermanentErrorLog {
  private readonly logged: string[] = [];

  constructor(private readonly warnings: Warnings) {}

  log(error: unknown): void {
    if (!(error instanceof LockUnavailableError) || error.retryable || isLogged(error)) return;
    if (this.logged.includes(error.what) || this.logged.length === MAX_WARNINGS) return;
    this.logged.push(error.what);
    this.warnings.warn('COMMAND_REFUSED', error.message);
  }
}
