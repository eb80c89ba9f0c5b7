import type { LockDetails } from '../../client/inspecting/lock-details.js';
import { stripKeyValues } from '../../shared/key-label.js';
import type { LockHolding } from '../../shared/lock-members.js';
import { processOf } from '../../shared/process-name.js';
import { clientOf } from '../../store/layout.js';
import type { Holder, LockRow } from '../frames.js';
import { hasAllWaits, type Report } from '../reporting/messages.js';
import { closestTemplate } from '../templates.js';
import { isCandidate, isLive, reportedFor, type WaitsByProcess } from './waiters.js';

/** How many holders a row names in any case. */
const FIRST_HOLDERS = 3;

/** The end of a lease may differ this much between two reads and still count as unchanged, in ms. */
const JITTER_MS = 500;

/** What a row needs besides the lock itself. */
interface RowContext {
  /** The templates that processes report. */
  readonly templates: readonly string[];
  readonly waits: WaitsByProcess;
  readonly reportOf: (process: string) => Report | undefined;
  /** The lock's previous row. */
  readonly before: LockRow | undefined;
}

/** Converts a lock to its row. The row stays equal from one read to the next unless the lock has changed. */
export function toLockRow(lock: LockDetails, context: RowContext): LockRow {
  const { key, kind = 'lock', isKindUnknown, permits, restMs, restingPermits: resting, handedOff } = lock;
  const { templates, reportOf, before } = context;
  const holders = toHolders(lock, reportOf, before?.holders);
  const taken = holders.reduce((sum, holder) => sum + holder.permits, resting ?? 0);
  const restsUntil = restMs === undefined ? undefined : ignoreJitter(Date.now() + restMs, before?.restsUntil);
  return {
    key,
    template: closestTemplate(key, templates, stripKeyValues(key)),
    kind,
    ...(isKindUnknown && { isKindUnknown }),
    holders: namedHolders(holders),
    held: holders.length,
    ...(holders[0]?.mode === 'read' && { readers: countReaders(holders) }),
    ...(kind === 'semaphore' && !isKindUnknown && { permits: { taken, all: permits, ...(resting && { resting }) } }),
    ...describeWaits(lock, context),
    ...(restsUntil !== undefined && { restsUntil }),
    handedOff,
  };
}

/** All holders, the oldest first. The store orders them by the end of their leases, which changes at each renewal. */
export function toHolders(
  { holders }: LockDetails,
  reportOf: RowContext['reportOf'],
  before: readonly Holder[] = [],
): Holder[] {
  const earlier = new Map(before.map((holder) => [holder.member, holder]));
  const oldestFirst = holders.toSorted((one, other) => one.token - other.token);
  return oldestFirst.map((holder) => {
    const callers = reportOf(clientOf(holder.member))?.readers?.[holder.member];
    return { ...toHolder(holder, earlier.get(holder.member)), ...(typeof callers === 'number' && { callers }) };
  });
}

/** Only its own process knows how many readers a holder stands for. Without a report, it counts as one. */
function countReaders(holders: readonly Holder[]): NonNullable<LockRow['readers']> {
  const count = holders.reduce((sum, { callers = 1 }) => sum + callers, 0);
  return { count, mayHaveMore: holders.some(({ callers }) => callers === undefined) };
}

/**
 * Every process is among them, so that the page's filter finds all of its locks. So are the newest holder and the one
 * whose lease ends first, so that the list comes to the same figures as the lock's own page.
 */
function namedHolders(holders: readonly Holder[]): Holder[] {
  const firstOf = new Map(holders.toReversed().map((holder) => [clientOf(holder.member), holder]));
  const [endsFirst] = holders.toSorted((one, other) => one.until - other.until);
  const named = new Set([...holders.slice(0, FIRST_HOLDERS), ...firstOf.values(), holders.at(-1), endsFirst]);
  return holders.filter((holder) => named.has(holder));
}

/**
 * Only its own process knows how many callers a waiter stands for, and how many wait behind a holder. Without a report,
 * a waiter counts as one caller.
 */
function describeWaits(
  lock: LockDetails,
  { waits, reportOf }: RowContext,
): Pick<LockRow, 'waiting' | 'mayHaveMore' | 'waitingSince' | 'candidates' | 'waitingProcesses'> {
  const isReported = ({ member }: { member: string }): boolean => waits?.has(clientOf(member)) ?? false;
  const queued = lock.waiters.filter((waiter) => isLive(waiter) || isReported(waiter));
  const candidates = queued.filter((waiter) => isCandidate(waiter, reportedFor(waiter, waits)));
  const others = queued.filter((waiter) => !candidates.includes(waiter) && !isReported(waiter));
  const reported = [...(waits?.values() ?? [])].filter(({ callers }) => callers > 0);
  const callers = reported.reduce((sum, each) => sum + each.callers, 0);
  // The store names only the first waiters. The rest may be the reported callers, or further candidates of an election.
  const unnamed = lock.waiting - lock.waiters.length;
  const waiting = others.length + Math.max(callers, candidates.length > 0 && others.length === 0 ? 0 : unnamed);
  const mayHaveMore =
    others.length + unnamed > 0 ||
    [...lock.holders, ...candidates].some((each) => !isReported(each) && !hasAllWaits(reportOf(clientOf(each.member))));
  const since = Math.min(...[...reported, ...others].map((each) => each.since));
  const all = [...queued, ...[...(waits?.keys() ?? [])].map((id) => processOf(`${id}#0`))];
  const processes = new Map(all.map(({ host, pid }) => [`${host} ${pid}`, { host, pid }]));
  return {
    waiting,
    waitingProcesses: [...processes.values()],
    ...(mayHaveMore && { mayHaveMore }),
    ...(Number.isFinite(since) && { waitingSince: since }),
    ...(candidates.length > 0 && { candidates: candidates.length }),
  };
}

function toHolder({ remainingMs, ...holding }: LockHolding, before?: Holder): Holder {
  const until = ignoreJitter(Date.now() + remainingMs, before?.until);
  return { ...holding, until, lease: Math.max(before?.lease ?? 0, remainingMs) };
}

/** Latency makes the end of the same lease differ slightly on each read, so the previous value is kept. */
function ignoreJitter(time: number, before: number | undefined): number {
  return before !== undefined && Math.abs(time - before) < JITTER_MS ? before : time;
}
