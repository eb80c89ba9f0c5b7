import { labelOf, type KeyName } from '../model/key-name.js';
import type { ThrottledLog } from './throttled-log.js';

/** Logs a lock without `maxHold` that is held for a long time. */
export function logLongHold(throttled: ThrottledLog, key: KeyName, heldMs: number, isRenewed: boolean): void {
  const lease = isRenewed
    ? 'is renewed for as long as its work runs'
    : "lasts until its lease ends, which isn't renewed";
  throttled.log(
    labelOf(key),
    (more) =>
      `Lock "${key.text}" has been held for ${Math.floor(heldMs / 1000)} s and ${lease}.${more} ` +
      'Set "maxHold" above the expected duration, so that hung work loses its lock. The work itself is not stopped.',
  );
}
