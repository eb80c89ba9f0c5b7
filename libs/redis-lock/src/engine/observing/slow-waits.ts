import { LockTimeoutError, type LockError } from '../../shared/lock.errors.js';
import type { Warnings } from '../../shared/warnings.js';
import { labelOf, type KeyName } from '../model/key-name.js';
import { applies } from '../model/purposes.js';
import type { LockSettings } from '../model/settings.js';
import { ThrottledLog } from './throttled-log.js';

/** A caller that has waited for a lock. */
export interface Waiter {
  readonly key: KeyName;
  readonly settings: LockSettings;
  /** Who held the lock when the caller began to wait. Undefined if the caller didn't have to wait. */
  readonly waitsFor?: { readonly holder: string | undefined } | undefined;
}

/** Logs the locks that took long to acquire, and the causes of timeouts. */
export class SlowWaits {
  private readonly throttled: ThrottledLog;

  constructor(
    private readonly warnings: Warnings,
    private readonly slowWaitMs: number,
  ) {
    this.throttled = new ThrottledLog(warnings, 'SLOW_WAIT');
  }

  /** A caller that found the lock taken has acquired it, or has got this error. */
  onWaited({ key, settings, waitsFor }: Waiter, waitedMs: number, error?: LockError): void {
    const template = labelOf(key);
    const isSlow = waitedMs >= this.slowWaitMs && applies('logsSlowWait', settings) && !settings.expectsToWait;
    // Over HTTP, a timeout is only a 429, so nobody would see the cause that its error names.
    if (error instanceof LockTimeoutError && (error.likelyCause ?? error.holding.length > 0)) {
      // It has a turn of its own, or the lines of ordinary waits could keep it out of the log.
      if (isSlow)
        this.throttled.log(`timeout of ${template}`, (more) => `Lock "${template}" is slow. ${error.details}${more}`);
      else if (this.slowWaitMs < Infinity && !settings.optional && error.likelyCause && !error.likelyCause.isLogged)
        this.warnings.warn('SLOW_WAIT', error.details, { once: template });
    } else if (isSlow) {
      const behind = waitsFor?.holder === undefined ? '' : `, behind ${waitsFor.holder}`;
      this.throttled.log(
        template,
        (more) =>
          `Lock "${template}" is slow: a caller waited ${Math.round(waitedMs)} ms for "${key.text}"${behind} ` +
          `(${error?.code ?? 'acquired'}).${more} Shorten the work under it, make the key narrower, or raise "slowWait".`,
      );
    }
  }
}
