import { processOf } from '../../engine/common/process-name.js';
import { clientOf } from '../../store/layout.js';
import type { LockRow, ProcessRow, TaskRow } from '../frames.js';
import type { Report } from '../reporting/messages.js';
import { latestOf } from '../reporting/task-log.js';

/** How many keys a row names. */
const NAMED = 20;

/** How many runs of a task a row has. */
const RUNS = 10;

/** Where a task was skipped: at most this many processes. */
const SKIPPED = 10;

interface Found extends Pick<ProcessRow, 'host' | 'pid'> {
  since?: number;
  readonly holding: Set<string>;
  readonly waitingFor: Set<string>;
}

/** Every process that reports, and every one that holds a lock. */
export function processesOf(locks: Iterable<LockRow>, reports: readonly Report[]): ProcessRow[] {
  const found = new Map<string, Found>();
  const at = (id: string, where: Pick<ProcessRow, 'host' | 'pid'>): Found => {
    const known = found.get(id) ?? { ...where, holding: new Set<string>(), waitingFor: new Set<string>() };
    found.set(id, known);
    return known;
  };
  for (const { id, host, pid, since, waits } of reports) {
    const process = at(id, { host, pid });
    process.since = since;
    for (const { key } of waits) process.waitingFor.add(key);
  }
  for (const { key, holders } of locks) {
    for (const { member } of holders) at(clientOf(member), processOf(member)).holding.add(key);
  }
  const rows = [...found].map(([id, { holding, waitingFor, ...process }]) => ({
    id,
    ...process,
    holds: holding.size,
    waits: waitingFor.size,
    holding: [...holding].slice(0, NAMED),
    waitingFor: [...waitingFor].slice(0, NAMED),
  }));
  return rows.sort((one, other) => other.waits - one.waits || other.holds - one.holds || (one.id < other.id ? -1 : 1));
}

/** The scheduled tasks of all processes, by name. */
export function tasksOf(reports: readonly Report[]): TaskRow[] {
  const byKey = new Map<string, TaskRow>();
  for (const { key, runs, skipped, lastSuccess, missed } of reports.flatMap(({ tasks }) => tasks)) {
    const known = byKey.get(key);
    byKey.set(key, {
      key,
      runs: latestOf([...(known?.runs ?? []), ...runs], RUNS),
      lastSuccess: Math.max(known?.lastSuccess ?? 0, lastSuccess ?? 0) || undefined,
      missed: (missed?.tick ?? 0) > (known?.missed?.tick ?? 0) ? missed : known?.missed,
      skipped: [...(known?.skipped ?? []), ...skipped].sort((one, other) => other.at - one.at).slice(0, SKIPPED),
    });
  }
  return [...byKey.values()].sort((one, other) => (one.key < other.key ? -1 : 1));
}
