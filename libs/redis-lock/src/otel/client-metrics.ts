import type { Attributes, BatchObservableResult } from '@opentelemetry/api';
import type { LockProblemReason } from '../shared/health.js';
import type { ObservedClient, ObservedLock, StoreCommand } from '../shared/telemetry.js';
import type { LockMode } from '../shared/lock-members.js';
import { errorType } from './error-type.js';
import type { Instruments } from './instruments.js';
import { LockSeries } from './lock-series.js';
import { Durations, SeriesMap } from './series.js';

/** The most templates that one client has series for, so that keys without a template can't fill the memory. */
export const MAX_TEMPLATES = 200;

/** The template of all locks beyond that. */
export const OTHER = 'other';

/** All reasons, so that their series exist from the start. */
const REASONS: Record<LockProblemReason, true> = {
  unreachable: true,
  refusing: true,
  shutdown: true,
  polling: true,
  renewal_overdue: true,
  node_away: true,
  replicas_missing: true,
  partly_refusing: true,
};

/** How many commands of a kind are timed each second. There are two for every lock, so a sample is enough. */
const COMMAND_SAMPLES_PER_SECOND = 100;

const byScript = (script: string): Attributes => ({ script });

/** The metrics of all clients with one name. There can be several: one after another, or at the same time. */
export class ClientMetrics {
  private readonly byMode: Record<LockMode, Map<string, LockSeries>> = {
    lock: new Map(),
    semaphore: new Map(),
    read: new Map(),
    write: new Map(),
  };
  private seriesCount = 0;
  private readonly commands: SeriesMap<Durations>;
  private readonly attributes: Attributes;
  private readonly open = new Set<ObservedClient>();

  constructor(
    private readonly instruments: Instruments,
    private readonly name: string,
  ) {
    this.attributes = { client: name };
    this.commands = new SeriesMap(
      this.attributes,
      (own) => new Durations(instruments.commandDuration, own, COMMAND_SAMPLES_PER_SECOND),
    );
  }

  onClientOpened(client: ObservedClient): void {
    this.open.add(client);
  }

  onClientClosed(client: ObservedClient): void {
    this.open.delete(client);
  }

  series({ template, mode }: Omit<ObservedLock, 'key'>): LockSeries {
    return this.byMode[mode].get(template) ?? this.createSeries(template, mode);
  }

  /** Creates no series for a task that this node never had. */
  onTaskRemoved(template: string): void {
    this.byMode.lock.get(template)?.task().onRemoved();
  }

  onReply({ script, durationMs, error }: StoreCommand): void {
    if (error === undefined) return this.commands.of(script, byScript).record(durationMs);
    const type = errorType(error);
    this.commands.of(`${script} ${type}`, () => ({ script, 'error.type': type })).record(durationMs);
  }

  /**
   * Reports the counters, and the health of the open clients. After the last client has closed, it reports zeros:
   * otherwise the SDK would keep reporting the last value.
   */
  observe(result: BatchObservableResult): void {
    for (const series of Object.values(this.byMode)) for (const each of series.values()) each.observe(result);
    const clients = [...this.open];
    const lag = Math.max(0, ...clients.map((client) => client.renewalLag()));
    result.observe(this.instruments.renewalLag, lag / 1_000, this.attributes);
    const problems = new Set(clients.flatMap((client) => client.problems().map(({ reason }) => reason)));
    for (const reason of Object.keys(REASONS) as LockProblemReason[]) {
      result.observe(this.instruments.degraded, problems.has(reason) ? 1 : 0, { ...this.attributes, reason });
    }
  }

  private createSeries(template: string, mode: LockMode): LockSeries {
    if (this.seriesCount >= MAX_TEMPLATES && template !== OTHER) return this.series({ template: OTHER, mode });
    const series = new LockSeries(this.instruments, this.name, template, mode);
    this.byMode[mode].set(template, series);
    this.seriesCount++;
    return series;
  }
}
