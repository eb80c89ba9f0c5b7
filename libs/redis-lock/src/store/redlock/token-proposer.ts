import { RESERVED_TOKENS } from '../lock-store.js';
import type { ServerGroup } from './server-group.js';

/**
 * Proposes fencing tokens.
 *
 * A server that grants the lock under a proposal T reports the highest number that it knew, and *accepts* T if that
 * number was smaller. Either way, it keeps at least T + RESERVED_TOKENS. If a majority has granted and accepted T, then
 * T is larger than every earlier token of the key, because the grant was a majority read and a majority write-back in
 * one. The majority of any earlier acquisition A shares a server with this majority. That server granted A first, so it
 * knew at least T_A + RESERVED_TOKENS when it accepted T.
 *
 * If fewer servers have accepted T, a number above all that the majority reported is written to a majority of the
 * servers where the member still owns the lock, before any work runs under it. The same argument holds for that number.
 */
export class TokenProposer {
  private highest = 0;

  constructor(private readonly servers: ServerGroup) {}

  /**
   * The median of the servers' clocks in µs, or the next number above all that this client has seen if that is higher.
   */
  propose(): number {
    const clocks: number[] = [];
    for (const server of this.servers.all) if (server.isReady) clocks.push(server.clock.timeAfter(0));
    clocks.sort((a, b) => a - b);
    return this.record(Math.max(clocks[clocks.length >> 1] ?? 0, this.next));
  }

  /** Returns a number above all that the servers have reported. */
  above(fence: number): number {
    this.record(fence);
    return this.record(this.next);
  }

  record(number: number): number {
    if (number > this.highest) this.highest = number;
    return number;
  }

  private get next(): number {
    return this.highest + RESERVED_TOKENS + 1;
  }
}
