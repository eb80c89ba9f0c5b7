import { runInBackground } from '../../../shared/async-context.js';
import { time } from '../../../shared/time.js';
import type { Redis } from 'ioredis';
import type { ReplicaDemand } from '../../lock-store.js';
import { runIdOf } from '../ioredis/ready-check.js';
import { parseReplicas } from '../server/server-info.js';

/** With this many replicas, locks can wait for one, and still work after the loss of any server. */
export const ENOUGH_REPLICAS = 2;

/** The shortest time between two counts of a master that has too few replicas, in ms. */
const RECOUNT_MS = 5_000;

/** What all connections of a store share, if its locks wait for a replica by default. */
export interface ReplicaDefault {
  readonly demand: ReplicaDemand;
  /** The masters that have had enough replicas. One that loses them stays, since another may have replaced it. */
  readonly masters: Set<string>;
}

/** Decides whether a lock without the option `replicas` waits for a replica of the server at one connection. */
export class DefaultReplicas {
  /** What such a lock waits for now. */
  demand: ReplicaDemand | undefined;
  /** When to count again, in ms of the monotonic clock. Infinity if no count could raise the demand. */
  private recountAt = Infinity;

  constructor(
    private readonly redis: Redis,
    private readonly shared: ReplicaDefault,
  ) {}

  /** Call this with the server's INFO after each connect. */
  onInfo(info: string): void {
    const { demand, masters } = this.shared;
    const { host, port } = this.redis.options;
    const master = runIdOf(this.redis) ?? `${host}:${port}`;
    // One that is still synchronizing doesn't count: locks would stop until it has finished.
    const working = parseReplicas(info)?.working;
    if (working !== undefined && working >= ENOUGH_REPLICAS) masters.add(master);
    this.demand = masters.has(master) ? demand : undefined;
    this.recountAt = this.demand || working === undefined ? Infinity : time.now() + RECOUNT_MS;
  }

  /** The server refuses WAIT, so its locks do without until the next connect. */
  onNoWait(): void {
    this.demand = undefined;
    this.recountAt = Infinity;
  }

  /** Call this before sending a command. The count is then known by the time that command has its reply. */
  recountIfDue(): void {
    if (this.recountAt === Infinity || time.now() < this.recountAt) return;
    this.recountAt = time.now() + RECOUNT_MS;
    runInBackground(() => {
      this.redis.call('INFO', 'replication').then(
        (info) => this.onInfo(String(info)),
        () => undefined,
      );
    });
  }
}
