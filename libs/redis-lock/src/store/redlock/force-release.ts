import type { RedisConnection } from '../redis/connection/redis-connection.js';
import type { ForceOutcome } from '../redis/scripts/replies.js';
import { forceScript } from './scripts/force.js';
import { Vote } from './vote.js';

/** Force-releases a lock on every server. A majority must reply, or the lock may still be held. */
export class ForceRelease extends Vote<ForceOutcome, readonly ForceOutcome[]> {
  private readonly replies: ForceOutcome[] = [];

  start(keys: readonly [lock: string, queue: string], member: string): Promise<readonly ForceOutcome[]> {
    return this.broadcast(forceScript, keys, () => [member] as const);
  }

  protected onReply(_: RedisConnection, outcome: ForceOutcome): void {
    if (!this.decided) this.replies.push(outcome);
  }

  protected decide(missing: number): void {
    if (this.replies.length + missing >= this.servers.all.length) this.settle(this.replies);
  }
}
