import type { LockDetails } from '../../client/inspecting/lock-details.js';
import type { LockHolding } from '../../shared/lock-members.js';
import { durationText } from '../output/duration-text.js';
import { printable } from '../../shared/printable.js';
import type { Column } from '../output/table.js';

/** Names a member's process as `<host>:<pid>`, or returns the whole member if it has a foreign format. */
export function processText({ host, pid, member }: Pick<LockHolding, 'host' | 'pid' | 'member'>): string {
  return printable(host === undefined ? member : `${host}:${pid}`);
}

/** How long a lock's oldest holder has held it, in ms. */
export function ageOf({ holders }: LockDetails): number {
  return holders.length === 0 ? 0 : Math.max(0, Date.now() - Math.min(...holders.map(({ since }) => since)));
}

/** Says in a few words who or what keeps a key locked. */
export function holderText({ holders, restMs, handedOff }: LockDetails): string {
  const [first, ...others] = holders;
  if (first) return processText(first) + (others.length > 0 ? ` +${others.length}` : '');
  if (restMs !== undefined) return 'nobody: minHold';
  return handedOff ? 'handed off' : 'nobody';
}

/** The longest lease or cooldown. A lock that is handed off, or has only waiters, reports neither. */
function leaseText({ holders, restMs }: LockDetails): string {
  if (holders.length === 0 && restMs === undefined) return '';
  return durationText(Math.max(restMs ?? 0, ...holders.map(({ remainingMs }) => remainingMs)));
}

const KINDS = { lock: 'lock', semaphore: 'semaphore', readWrite: 'read/write' } as const;

/** The display name of a lock's kind. */
export function kindText({ kind, isKindUnknown }: LockDetails): string {
  if (isKindUnknown) return 'semaphore or read';
  return kind === undefined ? '' : KINDS[kind];
}

/** The columns of a list of locks. */
export const LOCK_COLUMNS: readonly Column<LockDetails>[] = [
  { head: 'KEY', text: ({ key }) => printable(key), shrinks: true },
  { head: 'KIND', text: kindText, dropOrder: 2 },
  { head: 'HOLDER', text: holderText, dropOrder: 1 },
  { head: 'HELD FOR', text: (lock) => (lock.holders.length > 0 ? durationText(ageOf(lock)) : ''), align: 'right' },
  { head: 'LEASE', text: leaseText, align: 'right', dropOrder: 3 },
  { head: 'WAITING', text: ({ waiting }) => String(waiting), align: 'right' },
];
