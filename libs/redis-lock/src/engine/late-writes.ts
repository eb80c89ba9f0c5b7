import { elapsedSince, type Moment } from '../shared/clock.js';
import { LockUnavailableError } from '../shared/lock.errors.js';
import type { Warnings } from '../shared/warnings.js';
import type { WriteKind } from './commands/resender.js';
import { ThrottledLog } from './observing/throttled-log.js';

/** Logs the writes that follow finished work once they have failed for `commandTimeout`. */
export class LateWrites {
  private readonly log: ThrottledLog;

  constructor(
    warnings: Warnings,
    private readonly commandTimeoutMs: number,
  ) {
    this.log = new ThrottledLog(warnings, 'WRITE_DELAYED');
  }

  /** Returns the function to call with each failure of one write. */
  watch(key: string, kind: WriteKind, since: Moment): (error: unknown) => void {
    let isLogged = false;
    return (error) => {
      if (isLogged || elapsedSince(since) < this.commandTimeoutMs) return;
      isLogged = true;
      const why = error instanceof LockUnavailableError ? error.what : String(error);
      const what = `The work under the lock "${key}" has ended, but its ${kind} is not stored yet: ${why}.`;
      this.log.log(kind, (more) => `${what} It is being resent.${more}`);
    };
  }
}
