import type { LockUnavailableError } from '../../shared/lock.errors.js';
import type { RedisConnection } from '../redis/connection/redis-connection.js';
import { releaseScript } from './scripts/release.js';

/** How many are kept for each node. The earliest count: a node that is away grants no new locks. */
const MOST = 1_000;

/** One call of the release script. It's safe to repeat at any time, because a member's name is never used again. */
export interface ReleaseCall {
  readonly key: string;
  readonly keys: readonly string[];
  readonly args: readonly [member: string, token: string, minHoldMs: string];
}

/**
 * The releases that nodes have missed while they were away. Without them, a node would keep those locks until their
 * leases end, and one more failure could leave a free key without a majority.
 */
export class MissedReleases {
  private readonly byNode = new Map<RedisConnection, ReleaseCall[]>();

  add(node: RedisConnection, call: ReleaseCall, { retryable }: LockUnavailableError): void {
    if (!retryable) return;
    const missed = this.byNode.get(node) ?? [];
    if (missed.length < MOST) missed.push(call);
    this.byNode.set(node, missed);
  }

  /** Call this when a node is ready again. */
  resend(node: RedisConnection): void {
    const missed = this.byNode.get(node) ?? [];
    this.byNode.delete(node);
    for (const call of missed) {
      node
        .run(releaseScript, call.key, call.keys, call.args)
        .catch((error: LockUnavailableError) => this.add(node, call, error));
    }
  }
}
