import type { Cluster, Redis } from 'ioredis';
import { runInBackground } from '../../../shared/async-context.js';
import { time } from '../../../shared/time.js';
import type { ServerLinkOptions } from '../server/server-link.js';
import { closeCluster, openCluster, type RedisClusterSource } from '../ioredis/open-connection.js';

interface SlotDiscoveryOptions extends Pick<ServerLinkOptions, 'commandTimeoutMs' | 'login'> {
  readonly source: RedisClusterSource;
  readonly isMasterDown: () => boolean;
  readonly onSlots: () => void;
  /** No node has returned the slots. ioredis gives a reason only if the last one replied or timed out. */
  readonly onFailure: (node: Redis | undefined, reason: Error | undefined) => void;
}

/** How often to refresh the slot table when nothing indicates a change, in ms. */
const REFRESH_MS = 5_000;

/** How long the known nodes have to return the slot table before the given ones are asked too, in ms. */
const START_OVER_MS = 4_000;

/** Finds out which node serves which slot, through an ioredis Cluster. */
export class SlotDiscovery {
  private cluster: Cluster;
  /** See {@link startOver}. */
  private successor: Cluster | undefined;
  /** Since when we've been asking for the slot table without getting it. */
  private askingSince: number | undefined;
  private closed = false;
  private readonly timer: NodeJS.Timeout;

  /** @throws LockArgumentError if the source is invalid. */
  constructor(private readonly options: SlotDiscoveryOptions) {
    this.cluster = this.open();
    this.timer = time.setInterval(() => this.refresh(), REFRESH_MS).unref();
  }

  /** The addresses of each slot's nodes, the master first. Empty until the first refresh. */
  get slots(): Cluster['slots'] {
    return Array.isArray(this.cluster.slots) ? this.cluster.slots : [];
  }

  get clusterOptions(): Cluster['options'] {
    return this.cluster.options;
  }

  refresh(): void {
    if (this.closed) return;
    this.askingSince ??= time.now();
    if (time.now() - this.askingSince > START_OVER_MS && this.options.isMasterDown()) this.startOver();
    runInBackground(() => this.cluster.refreshSlotsCache());
  }

  async close(): Promise<void> {
    this.closed = true;
    time.clearInterval(this.timer);
    await Promise.all([this.discard(this.cluster), this.discard(this.successor)]);
  }

  /** The new Cluster asks the given nodes until one of them replies. */
  private open(): Cluster {
    const { source, commandTimeoutMs, login, onFailure } = this.options;
    const cluster = openCluster(source, commandTimeoutMs, login);
    // ioredis documents neither this event nor `slots`.
    cluster.on('refresh', () => this.onRefreshed(cluster));
    return cluster.on('error', ({ lastNodeError }: { lastNodeError?: Error }) => {
      if (cluster === this.cluster) onFailure(cluster.nodes()[0], lastNodeError);
    });
  }

  /**
   * ioredis asks only the nodes in its table, one by one, but all may have new addresses behind the given names. So a
   * second Cluster asks the given nodes, and the first to get the slots stays.
   */
  private startOver(): void {
    try {
      this.successor ??= runInBackground(() => this.open());
    } catch {
      // A getter in the user's options has thrown. The next refresh tries again.
    }
  }

  private onRefreshed(cluster: Cluster): void {
    const takesOver = cluster === this.successor && cluster.slots.length > 0;
    if (this.closed || (cluster !== this.cluster && !takesOver)) return;
    void this.discard(takesOver ? this.cluster : this.successor);
    this.cluster = cluster;
    this.successor = this.askingSince = undefined;
    this.options.onSlots();
  }

  private async discard(cluster: Cluster | undefined): Promise<void> {
    if (cluster) await closeCluster(cluster, this.options.commandTimeoutMs);
  }
}
