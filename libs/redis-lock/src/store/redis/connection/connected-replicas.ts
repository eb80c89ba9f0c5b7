import type { LockProblem } from '../../../shared/health.js';
import type { LockUnavailableError } from '../../../shared/lock.errors.js';
import { toSentence, withoutReply } from '../errors/health-problems.js';
import type { Ack } from '../server/handshake.js';
import type { RedisConnection } from './redis-connection.js';
import { quorumSize } from './replica-pool.js';

/** Knows whether servers have as many replicas as locks wait for. What was heard last counts. */
export class ConnectedReplicas {
  /** How many replicas a server had last, and how many at most. */
  private readonly counts = new WeakMap<RedisConnection, { readonly last: number; readonly most: number }>();
  /** The servers that refuse a command that waiting for replicas needs. */
  private readonly refusals = new WeakMap<RedisConnection, LockUnavailableError | undefined>();
  private readonly acks: Set<Ack>;

  /** @param acks how many replicas locks will wait for, as far as is known. */
  constructor(acks: readonly Ack[]) {
    this.acks = new Set(acks);
  }

  /** Whether any lock waits for replicas. */
  get areRequired(): boolean {
    return this.acks.size > 0;
  }

  /** A lock waits for this many replicas. */
  addRequirement(ack: Ack): void {
    if (!this.acks.has(ack)) this.acks.add(ack);
  }

  /** A lock waited for `wanted` replicas, and this many had it in time. More may be connected than it waited for. */
  recordAcknowledged(server: RedisConnection, count: number, wanted: number): void {
    if (count < wanted || count > (this.counts.get(server)?.last ?? Infinity)) this.record(server, count);
  }

  /** Asks a server for what a lock would need. Never rejects. */
  async check(server: RedisConnection): Promise<void> {
    const [counted, waited] = await Promise.allSettled([
      server.countReplicas('ping'),
      server.waitForReplicas('ping', 0, 1),
    ]);
    if (counted.status === 'fulfilled' && counted.value)
      this.record(server, counted.value.working, counted.value.connected);
    const needed = this.acks.has('quorum') ? [waited, counted] : [waited];
    const errors = needed.flatMap((each) => (each.status === 'rejected' ? [each.reason as LockUnavailableError] : []));
    this.refusals.set(
      server,
      errors.find(({ retryable }) => !retryable),
    );
  }

  problems(servers: readonly RedisConnection[]): readonly LockProblem[] {
    for (const server of servers) {
      const refusal = this.refusals.get(server);
      if (refusal) return [{ reason: 'replicas_missing', message: toSentence(withoutReply(refusal.what)) }];
      const { last, most } = this.counts.get(server) ?? { last: Infinity, most: Infinity };
      const needed = Math.max(...[...this.acks].map((ack) => (ack === 'quorum' ? quorumSize(most) : ack)));
      if (last >= needed) continue;
      const message = `${last} of the ${needed} required replicas are working; restore the others.`;
      return [{ reason: 'replicas_missing', message }];
    }
    return [];
  }

  private record(server: RedisConnection, working: number, connected = working): void {
    const { most = 0 } = this.counts.get(server) ?? {};
    this.counts.set(server, { last: working, most: Math.max(most, connected) });
  }
}
