import type { Warnings } from '../../shared/warnings.js';
import { labelOf, type KeyName } from '../model/key-name.js';
import { ThrottledLog } from './throttled-log.js';

/** Logs locks without `maxHold` that are held for a long time. */
export class LongHolds {
  private readonly throttled: ThrottledLog;

  constructor(warnings: Warnings) {
    this.throttled = new ThrottledLog(warnings, 'LONG_HOLD');
  }

  log(key: KeyName, heldMs: number): void {
    this.throttled.log(
      labelOf(key),
      (more) =>
        `Lock "${key.text}" has been held for ${Math.floor(heldMs / 1000)} s and is renewed for as long as its work ` +
        `runs.${more} Set "maxHold" above the expected duration, so that hung work loses its lock.`,
    );
  }
}
