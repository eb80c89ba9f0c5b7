// Tokens follow the server's clock in µs, and each can reserve 16 more for local hand-overs. At 100,000 such locks a
// second, the counter would gain 0.7 s on the clock each second. After a failover that lost it, new tokens would be lower
// than those in the database, which would refuse their writes.
import { BEFORE_NUMBER, RATIONED } from './layout.js';
import { RESERVED_SHARE_TOKENS, RESERVED_TOKENS, type LockStore, type Share } from './lock-store.js';

/**
 * A store whose keys share one token counter, and that *rations* the reserved numbers: it reserves none while the counter
 * is ahead of the clock, but only for members whose names show that they accept this. A token without reserved numbers
 * is odd.
 */
export interface RationingStore {
  readonly rationsTokens: true;
}

/** The separator between a client's name and the number of each of its members. */
export function memberSeparator(store: LockStore & Partial<RationingStore>): string {
  return store.rationsTokens ? BEFORE_NUMBER + RATIONED : BEFORE_NUMBER;
}

/** Whether a member's name shows that it accepts rationed tokens. */
export function acceptsRationing(member: string): boolean {
  return member.includes(BEFORE_NUMBER + RATIONED);
}

interface Issued {
  readonly member: string;
  readonly token: number;
  readonly share?: Share | undefined;
}

/** How many numbers after a token belong to the member that got it. */
export function reservedAfter({ member, token, share }: Issued): number {
  if (token % 2 === 1 && acceptsRationing(member)) return 0;
  return share ? RESERVED_SHARE_TOKENS : RESERVED_TOKENS;
}
