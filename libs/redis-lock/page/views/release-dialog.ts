import { html, type TemplateResult } from 'lit-html';
import type { Holder, LockRow, OpenLock, Waiter } from '../../src/dashboard/frames.js';
import { end, release, removeWaiters } from '../data/actions.js';
import { untilNext, untilProcessReturns } from '../data/outdating.js';
import type { PageState } from '../data/page-state.js';
import { time } from '../texts/format.js';
import { text } from '../texts/index.js';
import { openDialog } from './dialog.js';
import { cooldownText } from './lease.js';
import { processName } from './labels-and-links.js';
import type { Ui } from './ui.js';

/** Opens a dialog that offers to take a lock away from one holder. */
export function confirmRelease(shown: LockRow, holder: Holder, { state, redraw }: Ui): void {
  const { key } = shown;
  const words = text.release;
  const name = processName(holder);
  const act = async (signal: AbortSignal): Promise<string> => {
    const [taken] = (await release({ action: 'release', key, member: holder.member }, signal)).released;
    if (!taken) return words.nothing(name);
    return taken.told ? words.notified(name) : words.notNotified(name);
  };
  const details = ({ now }: Ui): TemplateResult => html`<p>${words.held(time(holder.since), now - holder.since)}</p>`;
  const consequences = (): string[] => {
    const row = latest(key, state) ?? shown;
    const current = row.holders.find(({ member }) => member === holder.member);
    if (!current) return [words.hasLeft];
    const mayBeShared = current.callers !== 1 && (current.mode === 'read' || row.isKindUnknown);
    return [
      ...(mayBeShared ? [words.ofReaders(current.callers)] : []),
      whatRemains(row, current),
      words.workGoesOn,
      ...(key.startsWith('scheduler:') ? [words.ofTask] : []),
    ];
  };
  const [title, lasts] = [words.title(name), untilProcessReturns(key, holder, 'holders')];
  openDialog({ kind: 'lock', name: key, title, details, consequences, confirm: words.confirm, act, lasts }, redraw);
}

/** Says what the release of one holder leaves of the lock, and so whether a waiting caller gets it. */
function whatRemains({ held, readers, permits, handedOff, isKindUnknown }: LockRow, holder: Holder): string {
  const words = text.release;
  if (permits) {
    const { all, taken } = permits;
    return words.freesPermits(holder.permits, all && Math.max(0, all - taken + holder.permits));
  }
  if (held === 1 && (readers ?? isKindUnknown)) return words.lastReader;
  if (readers) return words.keptByReaders(readers.count - (holder.callers ?? 1), readers.mayHaveMore);
  if (isKindUnknown) return words.keptByUnknown(held - 1);
  if (held > 1) return words.keptBy(held - 1);
  return handedOff ? words.staysHandedOff : words.frees;
}

/** Opens a dialog that offers to remove a row from a lock's queue. */
export function confirmRemoval(key: string, shown: Waiter, { state, redraw }: Ui): void {
  const words = text.removal;
  const name = processName(shown);
  // The dialog keeps to the members that were shown. A later member of that process may stand for quite other callers.
  const isShown = (member: string): boolean => membersOf(shown).includes(member);
  const current = (): Waiter | undefined => {
    const open = latest(key, state);
    return open ? open.waiters.find((row) => membersOf(row).some(isShown)) : shown;
  };
  const act = async (signal: AbortSignal): Promise<string> => {
    const row = current();
    const isRemoved = row && (await removeWaiters(key, membersOf(row).filter(isShown), signal));
    return isRemoved ? words.done(name) : words.nothing(name);
  };
  const details = ({ now }: Ui): TemplateResult => {
    const { since, callers } = current() ?? shown;
    return html`<p>${words.waited(time(since), now - since, callers !== 1)}</p>`;
  };
  const consequences = (): string[] => {
    const row = current();
    if (!row) return [words.hasLeft];
    if (row.isCandidate) return [words.ofCandidate];
    const { callers } = membersOf(row).every(isShown) ? row : shown;
    return [row.isFair ? words.ofFair : words.ofRow(callers), words.others];
  };
  const [title, lasts] = [words.title(name), untilProcessReturns(key, shown, 'waiters')];
  openDialog({ kind: 'lock', name: key, title, details, consequences, confirm: words.confirm, act, lasts }, redraw);
}

function membersOf({ member, otherMembers = [] }: Waiter): string[] {
  return [member, ...otherMembers];
}

/** Opens a dialog that offers to end a lock's cooldown. */
export function confirmCooldownEnd(row: LockRow, restsUntil: number, { state, redraw }: Ui): void {
  const { key } = row;
  const { title, consequences, confirm, done, nothing } = text.endCooldown;
  const act = async (signal: AbortSignal): Promise<string> => {
    const { isEnded } = await end({ action: 'endCooldown', key, restMs: restsUntil - state.now }, signal);
    return isEnded ? done : nothing;
  };
  const details = () => html`<p>${cooldownText(row)}</p>`;
  const lasts = untilNext(key, 'restsUntil');
  openDialog({ kind: 'lock', name: key, title, details, consequences, confirm, act, lasts }, redraw);
}

/** Opens a dialog that offers to end a lock's hand-off. */
export function confirmHandOffEnd(shown: LockRow, token: number, { state, redraw }: Ui): void {
  const { key } = shown;
  const words = text.endHandOff;
  // A process that has joined can hand the lock off again, under the same token.
  let isOver = false;
  const act = async (signal: AbortSignal): Promise<string> =>
    !isOver && (await end({ action: 'endHandOff', key, token }, signal)).isEnded ? words.done : words.nothing;
  const consequences = (): string[] => {
    const open = latest(key, state);
    isOver ||= open !== undefined && open.handOffToken !== token;
    if (isOver) return [words.isOver];
    const { held } = open ?? shown;
    return [held > 0 ? text.release.keptBy(held) : text.release.frees, words.lateJoin];
  };
  const { title, confirm } = words;
  openDialog(
    { kind: 'lock', name: key, title, consequences, confirm, act, lasts: untilNext(key, 'handOffToken') },
    redraw,
  );
}

/** The lock as it is now; undefined until its details have arrived, and while it can't be read. */
function latest(key: string, { open }: PageState): OpenLock | undefined {
  return open?.key === key && !open.isStale ? open : undefined;
}
