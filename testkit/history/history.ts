import type { HoldRecord } from './critical-section.ts';

export interface Violation {
  kind: 'overlap' | 'order' | 'lost update';
  what: string;
}

/**
 * Builds the holds of a process from its events. If the process was killed in a critical section, that hold ends at
 * `killedAt` at the latest.
 *
 * @param said the events that `worker.ts` printed
 */
export function holdsOf(said: readonly { readonly event: string }[], killedAt = Infinity): HoldRecord[] {
  const only = (name: string) => said.filter(({ event }) => event === name) as (HoldRecord & { event: string })[];
  const ended = only('held');
  const known = new Set(ended.map(({ key, token }) => `${key} ${token}`));
  const begun = only('began').filter(({ key, token }) => !known.has(`${key} ${token}`));
  return [...ended, ...begun.map((hold) => ({ ...hold, until: Math.min(hold.until, killedAt) }))];
}

/**
 * Finds violations in a lock history: more concurrent valid holds than a key allows, tokens that don't increase from
 * hold to hold, and lost updates of the fenced counter.
 *
 * @param counters the final value of each key's counter, which starts at 0
 */
export function checkHistory(records: readonly HoldRecord[], counters: Record<string, number> = {}): Violation[] {
  const byKey: Map<string, HoldRecord[]> = new Map(Object.keys(counters).map((key) => [key, []]));
  for (const record of records) {
    const ofKey = byKey.get(record.key);
    if (ofKey) ofKey.push(record);
    else byKey.set(record.key, [record]);
  }
  return [...byKey].flatMap(([key, ofKey]) => [
    ...checkHolds(ofKey),
    ...checkReads(ofKey),
    ...checkCounter(key, ofKey, counters[key]),
  ]);
}

/**
 * Checks overlaps and token order, ignoring holds that were lost before their section began. Holds may overlap while
 * there are enough permits for all. Of two holds that exclude each other, the later one must have the higher token.
 */
function checkHolds(records: readonly HoldRecord[]) {
  const valid = records.filter(({ from, until }) => until > from).sort((one, other) => one.from - other.from);
  const violations: Violation[] = [];
  let together: HoldRecord[] = [];
  /** The hold with the highest token, by number of permits. */
  const highest = new Map<number, HoldRecord>();
  for (const hold of valid) {
    const { permits = 1, limit = 1 } = hold;
    together = together.filter(({ until }) => until > hold.from);
    const latest = together.reduce((one, other) => (other.until > one.until ? other : one), together[0] ?? hold);
    if (together.reduce((sum, other) => sum + (other.permits ?? 1), permits) > limit) {
      const ms = (Math.min(hold.until, latest.until) - hold.from).toFixed(3);
      violations.push({ kind: 'overlap', what: `${describe(latest)} and ${describe(hold)} overlap by ${ms} ms` });
    }
    for (const [theirs, other] of highest) {
      if (theirs + permits <= limit || hold.token > other.token) continue;
      violations.push({ kind: 'order', what: `${describe(hold)} began after ${describe(other)}, a higher token` });
    }
    together.push(hold);
    if (hold.token > (highest.get(permits)?.token ?? 0)) highest.set(permits, hold);
  }
  return violations;
}

/** Checks that no two accepted writes were based on the same read value. */
function checkReads(records: readonly HoldRecord[]) {
  const writers = new Map<number, HoldRecord>();
  const violations: Violation[] = [];
  for (const record of records) {
    if (record.write !== 'accepted' || record.read === undefined) continue;
    const other = writers.get(record.read);
    if (other) {
      const what = `${describe(other)} and ${describe(record)} both made ${record.read + 1} of ${record.read}`;
      violations.push({ kind: 'lost update', what });
    }
    writers.set(record.read, record);
  }
  return violations;
}

/** Checks the counter against the accepted writes. A killed process's last write may or may not have been accepted. */
function checkCounter(key: string, records: readonly HoldRecord[], value: number | undefined): Violation[] {
  if (value === undefined) return [];
  const accepted = records.filter(({ write }) => write === 'accepted').length;
  const unknown = records.filter(({ write }) => write === 'unknown').length;
  if (value >= accepted && value <= accepted + unknown) return [];
  const writes = unknown > 0 ? `${accepted} to ${accepted + unknown}` : String(accepted);
  return [{ kind: 'lost update', what: `the counter of "${key}" is ${value} after ${writes} accepted writes` }];
}

function describe({ key, token, who, from, until }: HoldRecord) {
  return `"${key}" held by ${who} under ${token} (${from.toFixed(3)} to ${until.toFixed(3)})`;
}
