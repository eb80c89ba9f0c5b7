import type { HeldReply, LockState } from '../lock-store.js';
import type { RedisConnection } from '../redis/connection/redis-connection.js';
import { mergeHeldReplies, repliesForTopHolder } from './majority-holder.js';
import { Vote } from './vote.js';
import { inspectScript } from './scripts/inspect.js';

/** Finds the member that holds a lock on a majority of the servers, or that may do so, counting the missing replies. */
export class Inspection extends Vote<LockState, LockState> {
  private readonly held: HeldReply[] = [];
  private replies = 0;

  start(keys: readonly [lock: string, queue: string]): Promise<LockState> {
    return this.broadcast(inspectScript, keys, () => [] as const);
  }

  protected onReply(_: RedisConnection, state: LockState): void {
    this.replies++;
    if (state.status === 'held') this.held.push(state);
  }

  protected decide(missing: number): void {
    const { all, majority } = this.servers;
    const most = repliesForTopHolder(this.held);
    const outstanding = all.length - this.replies - missing;
    if (most.length >= majority) this.settle(mergeHeldReplies(most, majority));
    else if (outstanding <= 0 && most.length > 0 && most.length + missing >= majority) {
      this.settle({ ...mergeHeldReplies(most, majority), isPresumed: true });
    } else if (most.length + outstanding + missing < majority || outstanding <= 0) this.settle({ status: 'free' });
  }
}
