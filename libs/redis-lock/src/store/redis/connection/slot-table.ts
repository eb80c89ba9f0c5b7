import type { Cluster } from 'ioredis';

/**
 * The nodes that serve each slot, as ioredis has discovered them. ioredis documents neither `slots` nor the event
 * `refresh`.
 */
export class SlotTable {
  constructor(
    private readonly cluster: Cluster,
    onChange: () => void,
  ) {
    cluster.on('refresh', onChange);
  }

  /** The addresses of each slot's nodes, the master first. Empty until the first refresh. */
  get table(): Cluster['slots'] {
    const { slots } = this.cluster;
    return Array.isArray(slots) ? slots : [];
  }

  refresh(): void {
    this.cluster.refreshSlotsCache();
  }
}
