import type { LockDetails } from '../../client/inspecting/lock-details.js';
import type { LockHolding, LockWaiter } from '../../shared/lock-members.js';
import type { Target } from '../connection/target.js';
import { clockText } from '../output/clock-text.js';
import { durationText } from '../output/duration-text.js';
import type { Output } from '../output/output.js';
import { printable } from '../../shared/printable.js';
import { tableWithFullLastColumn, type Column } from '../output/table.js';
import { kindText, processText } from './lock-columns.js';
import { freeText } from './prefix-text.js';

const agoText = (time: number): string => durationText(Date.now() - time);

/** The time of day, for comparing with logs. */
const since = { head: 'SINCE', text: (of: { since: number }): string => clockText(of.since) } as const;

/** `release --member` needs the whole text. */
const member = { head: 'MEMBER', text: (of: { member: string }): string => printable(of.member) } as const;

const HOLDERS: readonly [...Column<LockHolding>[], Column<LockHolding>] = [
  { head: 'HOLDER', text: processText },
  { head: 'HELD FOR', text: (holder) => agoText(holder.since), align: 'right' },
  since,
  { head: 'LEASE', text: ({ remainingMs }) => durationText(remainingMs), align: 'right' },
  { head: 'TOKEN', text: ({ token }) => String(token), dropOrder: 1 },
  member,
];

const WAITERS: readonly [...Column<LockWaiter>[], Column<LockWaiter>] = [
  { head: 'WAITER', text: processText },
  // This is how long the process has had its place in the queue, which can differ from how long a caller has waited.
  { head: 'WAITING', text: (waiter) => agoText(waiter.since), align: 'right' },
  since,
  {
    head: 'LISTENS',
    text: ({ listening }) => (listening === undefined ? '?' : listening ? 'yes' : 'no'),
    dropOrder: 1,
  },
  member,
];

const TAKEN = { read: 'is read-locked', write: 'is write-locked', lock: 'is held', semaphore: 'is held' } as const;

/** Describes who holds a lock and who waits for it. */
export function detailsText(lock: LockDetails, { style, width }: Output, target: Target): string {
  const { key, holders, waiters, waiting, permits, restingPermits } = lock;
  const kind = permits === undefined ? kindText(lock) : `semaphore of ${permits}`;
  const parts = [`${style('bold', printable(key))} ${stateText(lock, target)}${kind === '' ? '' : ` (${kind})`}`];
  if (restingPermits !== undefined) parts.push(restingText(lock, restingPermits));
  if (holders.length > 0) parts.push(tableWithFullLastColumn(holders, HOLDERS, style, width));
  if (waiters.length > 0) parts.push(tableWithFullLastColumn(waiters, WAITERS, style, width));
  if (waiting > waiters.length) parts.push(`${waiting - waiters.length} more waiting.`);
  return parts.join('\n\n');
}

function restingText({ holders, permits, restMs }: LockDetails, resting: number): string {
  const taken = holders.reduce((sum, holder) => sum + holder.permits, resting);
  const until = restMs === undefined ? '' : `, for up to ${durationText(restMs)}`;
  const free = permits === undefined ? '' : ` Free: ${Math.max(0, permits - taken)}.`;
  return `Permits in their minHold cooldown: ${resting}${until}.${free}`;
}

function stateText(
  { key, holders, restMs, restingPermits, handedOff, waiting }: LockDetails,
  { prefix, servers }: Target,
): string {
  const [first] = holders;
  const nodes = Math.max(...holders.map((holder) => holder.nodes ?? Infinity));
  if (first && nodes <= servers.length / 2) return `may be held: ${nodes} of ${servers.length} servers confirmed it`;
  if (first) return TAKEN[first.mode];
  if (restingPermits !== undefined) return 'has no holder';
  if (restMs !== undefined) return `is in its minHold cooldown for another ${durationText(restMs)}`;
  if (handedOff) return 'was handed off, and nobody has joined it yet';
  return waiting > 0 ? 'is free, but has waiters' : freeText(key, prefix);
}
