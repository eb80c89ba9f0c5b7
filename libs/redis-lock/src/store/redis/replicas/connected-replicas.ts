import { WAIT_REFUSED, type LockProblem } from '../../../shared/health.js';
import { LockUnavailableError } from '../../../shared/lock.errors.js';
import type { ReplicaDemand } from '../../lock-store.js';
import { toSentence, withoutReply } from '../errors/health-problems.js';
import { isRefusal } from '../errors/redis-errors.js';
import type { RefusalWatch, Probe, Refusal } from '../server/refusal-watch.js';
import { NO_INFO, NO_WAIT, type RedisConnection } from '../connection/redis-connection.js';
import { quorumSize } from './replica-pool.js';

/** How many replicas must have a lock. */
export type Ack = ReplicaDemand['ack'];

/** What to do about a master that has lost the replicas for which locks wait by default. */
export const LOST_REPLICAS_REMEDY =
  'this master had two or more replicas, and may have been replaced. Restore a replica, or connect to the new ' +
  'master. If you removed the replicas on purpose, restart the application or set "replicas: false"';

const LOST_REPLICAS = new LockUnavailableError('ping', `no replica is working; ${LOST_REPLICAS_REMEDY}`, {
  retryable: false,
  summary: `no replica is working; ${LOST_REPLICAS_REMEDY}`,
});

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

  /** Whether any lock waits for this server's replicas. */
  areRequiredOn(server: RedisConnection): boolean {
    return this.acks.size > 0 || server.defaultReplicas?.demand !== undefined;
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
    if (count < wanted) this.watchOf(server).onRefused(this.failureOf(server) ?? shortage(count, wanted));
    else if (this.watches.has(server) && count >= this.needed(server)) this.watchOf(server).end();
    if (this.refusals.get(server)?.summary === NO_WAIT) this.refusals.delete(server);
  }

  /** Records why a command failed with which locks wait for replicas. */
  recordFailure(server: RedisConnection, error: LockUnavailableError): void {
    const isWaitRefused = lacksWait(server, error);
    if (isWaitRefused) server.defaultReplicas?.onNoWait();
    if ((isWaitRefused && this.acks.size > 0) || (error.summary === NO_INFO && this.acks.has('quorum')))
      this.refusals.set(server, error);
  }

  /** Why a server grants no lock with the default options, if that's because it can't wait for replicas. */
  failureOf(server: RedisConnection): LockUnavailableError | undefined {
    if (!server.defaultReplicas?.demand) return undefined;
    return this.counts.get(server)?.last === 0 ? LOST_REPLICAS : server.replicaPool.failure;
  }

  /** Counts a server's replicas, and tries the commands that a lock would need. Never rejects. */
  async check(server: RedisConnection): Promise<void> {
    const [counted, waited] = await Promise.allSettled([
      server.countReplicas('ping'),
      server.waitForReplicas('ping', 0, 1),
    ]);
    if (counted.status === 'fulfilled' && counted.value)
      this.record(server, counted.value.working, counted.value.connected);
    this.refusals.delete(server);
    for (const each of [counted, waited])
      if (each.status === 'rejected') this.recordFailure(server, each.reason as LockUnavailableError);
    if (this.shortageOf(server)) this.watchOf(server).onRefused();
  }

  problems(servers: readonly RedisConnection[]): readonly LockProblem[] {
    for (const server of servers) {
      if (!this.areRequiredOn(server)) continue;
      const refusal = this.refusals.get(server) ?? this.shortageOf(server) ?? this.watches.get(server)?.seen;
      if (refusal) return [{ reason: 'replicas_missing', message: toSentence(withoutReply(refusal.what)) }];
    }
    const isOff = servers.some(({ defaultReplicas }) => defaultReplicas?.refusesWait);
    return isOff ? [WAIT_REFUSED] : [];
  }

  private needed(server: RedisConnection): number {
    const most = this.counts.get(server)?.most ?? 0;
    const byDefault = server.defaultReplicas?.demand ? 1 : 0;
    return Math.max(byDefault, ...[...this.acks].map((ack) => (ack === 'quorum' ? quorumSize(most) : ack)));
  }

  private shortageOf(server: RedisConnection): Refusal | undefined {
    const [working, needed] = [this.counts.get(server)?.last ?? Infinity, this.needed(server)];
    return this.failureOf(server) ?? (working < needed ? shortage(working, needed) : undefined);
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

/** Whether an error shows that WAIT is unavailable. Where it has worked, only a plain refusal does, such as NOPERM. */
export function lacksWait(server: RedisConnection, { summary, cause }: LockUnavailableError): boolean {
  return summary === NO_WAIT && (!server.replicaPool.hasWaited || isRefusal(cause));
}

function shortage(working: number, needed: number): Refusal {
  return { what: `${working} of the ${needed} required replicas are working; restore the others` };
}
