import type { Cluster } from 'ioredis';
import { warnOfChangedDependency } from '../../../shared/changed-dependency.js';
import type { Notices } from '../../../shared/warnings.js';

/**
 * The nodes that serve each slot, as ioredis has discovered them. ioredis documents neither `slots` nor the event
 * `refresh`, so both are checked after each successful refresh.
 */
export class SlotTable {
  private hasEvent = false;
  private hasWarned = false;

  /** @param onChange called whenever the table may have changed. */
  constructor(
    private readonly cluster: Cluster,
    private readonly warnings: Notices,
    private readonly onChange: () => void,
  ) {
    cluster.on('refresh', () => {
      this.hasEvent = true;
      onChange();
    });
  }

  /** The addresses of each slot's nodes, the master first. Empty until the first refresh. */
  get table(): Cluster['slots'] {
    const { slots } = this.cluster;
    return Array.isArray(slots) ? slots : [];
  }

  refresh(): void {
    this.cluster.refreshSlotsCache((error) => error ?? this.check());
  }

  private check(): void {
    const master: unknown = this.table.find(Boolean)?.[0];
    if (!Array.isArray(this.cluster.slots) || (this.table.length > 0 && typeof master !== 'string')) {
      this.warn('Cluster.slots', 'no lock can be acquired in a Cluster');
    } else if (!this.hasEvent) {
      this.warn('Cluster event "refresh"', 'a change of nodes is noticed later');
      this.onChange();
    }
  }

  private warn(member: string, consequence: string): void {
    if (!this.hasWarned) warnOfChangedDependency(this.warnings, { dependency: 'ioredis', member, consequence });
    this.hasWarned = true;
  }
}
