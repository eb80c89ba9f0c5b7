import { runInBackground } from '../../../shared/async-context.js';
import { WAIT_REFUSED } from '../../../shared/health.js';
import { time } from '../../../shared/time.js';
import type { Notices } from '../../../shared/warnings.js';
import type { Redis } from 'ioredis';
import type { ReplicaDemand } from '../../lock-store.js';
import { runIdOf } from '../ioredis/ready-check.js';
import { parsePromotion, parseReplicas } from '../server/server-info.js';

/** With this many replicas, locks can wait for one, and still work after the loss of any server. */
export const ENOUGH_REPLICAS = 2;

/** The shortest time between two counts of a master that has too few replicas or refuses WAIT, in ms. */
const RECOUNT_MS = 5_000;

/** What all connections of a store share, if its locks wait for a replica by default. */
export interface ReplicaDefault {
  readonly demand: ReplicaDemand;
  /**
   * The masters that have had enough replicas, each with its last promotion at that time. One that loses them stays,
   * since another may have replaced it, until it's promoted again.
   */
  readonly masters: Map<string, string | undefined>;
}

/** Decides whether a lock without the option `replicas` waits for a replica of the server at one connection. */
export class DefaultReplicas {
  /** What such a lock waits for now. */
  demand: ReplicaDemand | undefined;
  /** When to count again, in ms of the monotonic clock. Infinity if no count could raise the demand. */
  private recountAt = Infinity;
  /** Whether locks would wait, if the server didn't refuse WAIT. */
  refusesWait = false;

  constructor(
    private readonly redis: Redis,
    private readonly shared: ReplicaDefault,
    /** Called whenever a count shows that locks wait. */
    private readonly onDemand: () => void,
    private readonly warnings: Notices,
  ) {}

  /** Call this with the server's INFO after each connect. */
  onConnected(info: string): void {
    this.refusesWait = false;
    this.onInfo(info);
  }

  /** Call this with any later INFO about replication. A master can be demoted and promoted without a reconnect. */
  onInfo(info: string): void {
    if (this.refusesWait) return;
    const { demand, masters } = this.shared;
    const { host, port } = this.redis.options;
    const master = runIdOf(this.redis) ?? `${host}:${port}`;
    const promotion = parsePromotion(info);
    if (promotion !== undefined && promotion !== masters.get(master)) masters.delete(master);
    // One that is still synchronizing doesn't count: locks would stop until it has finished.
    const working = parseReplicas(info)?.working;
    if (working !== undefined && working >= ENOUGH_REPLICAS) masters.set(master, promotion);
    this.demand = masters.has(master) ? demand : undefined;
    this.recountAt = this.demand || working === undefined ? Infinity : time.now() + RECOUNT_MS;
    if (this.demand) this.onDemand();
  }

  /** The server refuses WAIT, so its locks do without until it accepts one. */
  onNoWait(): void {
    if (!this.demand) return;
    this.warnings.warn('COMMAND_REFUSED', WAIT_REFUSED.message);
    this.refusesWait = true;
    this.demand = undefined;
    this.recountAt = time.now() + RECOUNT_MS;
  }

  /**
   * Call this before sending a command, and before the probe of an idle connection. The count is then known by the time
   * that command has its reply.
   */
  recountIfDue(): void {
    if (this.recountAt === Infinity || time.now() < this.recountAt) return;
    this.recountAt = time.now() + RECOUNT_MS;
    runInBackground(() => void this.recount().catch(() => undefined));
  }

  private async recount(): Promise<void> {
    if (this.refusesWait) {
      await this.redis.wait(0, 1);
      this.refusesWait = false;
    }
    this.onInfo(String(await this.redis.call('INFO', 'replication')));
  }
}
