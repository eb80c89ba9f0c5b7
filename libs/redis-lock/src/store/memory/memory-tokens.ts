import { time } from '../../shared/time.js';
import { acceptsRationing } from '../token-rationing.js';

/**
 * While the counter is further ahead of the clock than this, in µs, reserved numbers are rationed. A restart takes
 * longer than that.
 */
const RATIONING_LEAD_US = 100_000;

/** Issues arrival numbers and fencing tokens. Each number exceeds the previous one, and is at least the clock in µs. */
export class MemoryTokens {
  /** The highest number issued so far. */
  highest = 0;

  /** Returns a number above all that were issued. */
  nextNumber(): number {
    this.highest = Math.max(time.wallNow() * 1000, this.highest + 1);
    return this.highest;
  }

  /**
   * Returns a fencing token, and reserves `reserved` numbers after it unless they are rationed; see `RationingStore`.
   */
  nextToken(reserved: number, member: string): number {
    let token = this.nextNumber();
    const isRationed = acceptsRationing(member) && token > time.wallNow() * 1000 + RATIONING_LEAD_US;
    if (acceptsRationing(member) && (token % 2 === 1) !== isRationed) token++;
    this.highest = isRationed ? token : token + reserved;
    return token;
  }
}
