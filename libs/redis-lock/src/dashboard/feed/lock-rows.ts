import type { LockDetails } from '../../client/inspecting/lock-details.js';
import { stripKeyValues } from '../../shared/key-label.js';
import type { LockHolding, LockWaiter } from '../../shared/lock-members.js';
import { clientOf } from '../../store/layout.js';
import type { Holder, LockRow } from '../frames.js';
import type { Waits } from '../reporting/messages.js';
import { closestTemplate } from '../templates.js';

/** How many holders a row names in any case. */
const FIRST_HOLDERS = 3;

/** The end of a lease may differ this much between two reads and still count as unchanged, in ms. */
const JITTER_MS = 500;

/** What a row needs besides the lock itself. */
interface RowContext {
  /** The templates that processes report. */
  readonly templates: readonly string[];
  /** The callers that wait for the lock, by process, as far as it's reported. */
  readonly waits: ReadonlyMap<string, Waits> | undefined;
  readonly isReporting: (process: string) => boolean;
  /** The lock's previous row. */
  readonly before: LockRow | undefined;
}

/** Converts a lock to its row. The row stays equal from one read to the next unless the lock has changed. */
export function toLockRow(lock: LockDetails, context: RowContext): LockRow {
  const { key, kind = 'lock', holders, permits, restMs, handedOff } = lock;
  const { templates, before } = context;
  const earlier = new Map(before?.holders.map((holder) => [holder.member, holder]));
  const taken = holders.reduce((sum, holder) => sum + holder.permits, 0);
  const restsUntil = restMs === undefined ? undefined : ignoreJitter(Date.now() + restMs, before?.restsUntil);
  return {
    key,
    template: closestTemplate(key, templates, stripKeyValues(key)),
    kind,
    holders: namedHolders(holders).map((holder) => toHolder(holder, earlier.get(holder.member))),
    held: holders.length,
    ...(kind === 'semaphore' && { permits: { taken, all: permits } }),
    ...countCallers(lock, context),
    ...(restsUntil !== undefined && { restsUntil }),
    handedOff,
  };
}

/** A waiter that isn't subscribed has died in the queue. */
export function liveWaiters({ waiters }: LockDetails): LockWaiter[] {
  return waiters.filter(({ listening }) => listening !== false);
}

/** Every process is among them, so that the page's filter finds all of its locks. */
function namedHolders(holders: readonly LockHolding[]): LockHolding[] {
  const firstOf = new Map(holders.toReversed().map((holder) => [clientOf(holder.member), holder]));
  return holders.filter((holder, index) => index < FIRST_HOLDERS || firstOf.get(clientOf(holder.member)) === holder);
}

/**
 * Only its own process knows how many callers a waiter stands for, and how many wait behind a holder. Without a report,
 * a waiter counts as one caller.
 */
function countCallers(
  lock: LockDetails,
  { waits, isReporting }: RowContext,
): Pick<LockRow, 'waiting' | 'mayHaveMore' | 'waitingSince'> {
  const reported = [...(waits?.values() ?? [])].filter(({ callers }) => callers > 0);
  const others = liveWaiters(lock).filter(({ member }) => !waits?.has(clientOf(member)));
  const callers = reported.reduce((sum, each) => sum + each.callers, 0);
  // The store names only the first waiters. The rest may be the reported callers.
  const unnamed = lock.waiting - lock.waiters.length;
  const waiting = others.length + Math.max(callers, unnamed);
  const mayHaveMore = others.length + unnamed > 0 || lock.holders.some(({ member }) => !isReporting(clientOf(member)));
  const since = Math.min(...[...reported, ...others].map((each) => each.since));
  return { waiting, ...(mayHaveMore && { mayHaveMore }), ...(Number.isFinite(since) && { waitingSince: since }) };
}

export function toHolder({ remainingMs, ...holding }: LockHolding, before?: Holder): Holder {
  const until = ignoreJitter(Date.now() + remainingMs, before?.until);
  return { ...holding, until, lease: Math.max(before?.lease ?? 0, remainingMs) };
}

/** Latency makes the end of the same lease differ slightly on each read, so the previous value is kept. */
function ignoreJitter(time: number, before: number | undefined): number {
  return before !== undefined && Math.abs(time - before) < JITTER_MS ? before : time;
}
