import type { LockProblem } from '../../../shared/health.js';
import type { LockUnavailableError } from '../../../shared/lock.errors.js';
import { toSentence, withoutReply } from '../errors/health-problems.js';
import type { RefusalWatch, Probe, Refusal } from '../server/refusal-watch.js';
import type { Ack } from '../server/handshake.js';
import type { RedisConnection } from './redis-connection.js';
import { quorumSize } from './replica-pool.js';

/** Tracks whether servers have as many replicas as locks wait for, according to the latest count. */
export class ConnectedReplicas {
  /** Each server's latest number of replicas, and the highest number that it ever had. */
  private readonly counts = new WeakMap<RedisConnection, { readonly last: number; readonly most: number }>();
  /** The error of each server that refuses a command that is needed to wait for replicas. */
  private readonly refusals = new WeakMap<RedisConnection, LockUnavailableError | undefined>();
  private readonly watches = new WeakMap<RedisConnection, RefusalWatch<Refusal>>();
  private readonly acks: Set<Ack>;

  /** @param acks the replica counts that locks will wait for, as far as they are known at the start. */
  constructor(acks: readonly Ack[]) {
    this.acks = new Set(acks);
  }

  /** Whether any lock waits for replicas. */
  get areRequired(): boolean {
    return this.acks.size > 0;
  }

  /** Records that a lock waits for this many replicas. */
  addRequirement(ack: Ack): void {
    if (!this.acks.has(ack)) this.acks.add(ack);
  }

  /**
   * Records that `count` of the `wanted` replicas acknowledged a lock in time. If they sufficed, `count` is only a
   * lower bound, since more may be connected.
   */
  recordAcknowledged(server: RedisConnection, count: number, wanted: number): void {
    if (count < wanted || count > (this.counts.get(server)?.last ?? Infinity)) this.record(server, count);
    // Replicas that are merely slow look healthy to a probe.
    if (count < wanted) this.watchOf(server).onRefused(shortage(count, wanted));
    else if (count >= this.needed(server)) this.watches.get(server)?.end();
  }

  /** Counts a server's replicas, and tries the commands that a lock would need. Never rejects. */
  async check(server: RedisConnection): Promise<void> {
    const [counted, waited] = await Promise.allSettled([
      server.countReplicas('ping'),
      server.waitForReplicas('ping', 0, 1),
    ]);
    if (counted.status === 'fulfilled' && counted.value)
      this.record(server, counted.value.working, counted.value.connected);
    if (this.shortageOf(server)) this.watchOf(server).onRefused();
    const needed = this.acks.has('quorum') ? [waited, counted] : [waited];
    const errors = needed.flatMap((each) => (each.status === 'rejected' ? [each.reason as LockUnavailableError] : []));
    this.refusals.set(
      server,
      errors.find(({ retryable }) => !retryable),
    );
  }

  problems(servers: readonly RedisConnection[]): readonly LockProblem[] {
    for (const server of servers) {
      const refusal = this.refusals.get(server) ?? this.shortageOf(server) ?? this.watches.get(server)?.seen;
      if (refusal) return [{ reason: 'replicas_missing', message: toSentence(withoutReply(refusal.what)) }];
    }
    return [];
  }

  private needed(server: RedisConnection): number {
    const most = this.counts.get(server)?.most ?? 0;
    return Math.max(...[...this.acks].map((ack) => (ack === 'quorum' ? quorumSize(most) : ack)));
  }

  private shortageOf(server: RedisConnection): Refusal | undefined {
    const [working, needed] = [this.counts.get(server)?.last ?? Infinity, this.needed(server)];
    return working < needed ? shortage(working, needed) : undefined;
  }

  private watchOf(server: RedisConnection): RefusalWatch<Refusal> {
    const probe: Probe<Refusal> = async () => {
      if (!server.isReady) return 'unknown';
      // Without a count, only the locks themselves can tell.
      const counted = await server.countReplicas('ping').catch(() => undefined);
      this.record(server, counted?.working ?? Infinity, counted?.connected ?? 0);
      return this.shortageOf(server) ?? 'accepted';
    };
    const watch = this.watches.get(server) ?? server.watch(probe);
    this.watches.set(server, watch);
    return watch;
  }

  private record(server: RedisConnection, working: number, connected = working): void {
    const { most = 0 } = this.counts.get(server) ?? {};
    this.counts.set(server, { last: working, most: Math.max(most, connected) });
  }
}

function shortage(working: number, needed: number): Refusal {
  return { what: `${working} of the ${needed} required replicas are working; restore the others` };
}
