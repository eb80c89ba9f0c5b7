import type { LockProblem } from '../../../shared/health.js';
import type { Ack } from '../server/greeting.js';
import type { RedisConnection } from './redis-connection.js';
import { quorumOf } from './replica-pool.js';

/** Knows whether servers have as many replicas as locks wait for. What was heard last counts. */
export class ConnectedReplicas {
  /** How many replicas a server had last, and how many at most. */
  private readonly seen = new WeakMap<RedisConnection, { readonly last: number; readonly most: number }>();
  private readonly acks: Set<Ack>;

  /** @param acks how many replicas locks will wait for, as far as is known. */
  constructor(acks: readonly Ack[]) {
    this.acks = new Set(acks);
  }

  /** Whether any lock waits for replicas. */
  get matter(): boolean {
    return this.acks.size > 0;
  }

  /** A lock waits for this many replicas. */
  wanted(ack: Ack): void {
    if (!this.acks.has(ack)) this.acks.add(ack);
  }

  /** A lock waited for `wanted` replicas, and this many had it in time. More may be connected than it waited for. */
  confirmed(server: RedisConnection, count: number, wanted: number): void {
    if (count < wanted || count > (this.seen.get(server)?.last ?? Infinity)) this.saw(server, count);
  }

  /** The server has this many replicas. */
  saw(server: RedisConnection, count: number): void {
    const { most = 0 } = this.seen.get(server) ?? {};
    this.seen.set(server, { last: count, most: Math.max(most, count) });
  }

  problems(servers: readonly RedisConnection[]): readonly LockProblem[] {
    for (const server of servers) {
      const { last, most } = this.seen.get(server) ?? { last: Infinity, most: Infinity };
      const needed = Math.max(...[...this.acks].map((ack) => (ack === 'quorum' ? quorumOf(most) : ack)));
      if (last >= needed) continue;
      const message = `${last} of the ${needed} required replicas are connected; reconnect the others.`;
      return [{ reason: 'replicas_missing', message }];
    }
    return [];
  }
}
