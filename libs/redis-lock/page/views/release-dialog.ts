import { html, type TemplateResult } from 'lit-html';
import type { Holder, LockRow, Waiter } from '../../src/dashboard/frames.js';
import { end, release, removeWaiters } from '../data/actions.js';
import { untilNextCooldown, untilNextHandOff, untilProcessReturns } from '../data/outdating.js';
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
    const row = latest(shown, state);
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
  // Callers come and go while the dialog is open, and their process queues a new member after each of its turns.
  const current = (): Waiter | undefined =>
    state.open?.waiters.find(({ id, member }) => member === shown.member || (id !== undefined && id === shown.id));
  const act = async (signal: AbortSignal): Promise<string> => {
    const { member, otherMembers = [] } = current() ?? shown;
    return (await removeWaiters(key, [member, ...otherMembers], signal)) ? words.done(name) : words.nothing(name);
  };
  const details = ({ now }: Ui): TemplateResult => {
    const { since, callers } = current() ?? shown;
    return html`<p>${words.waited(time(since), now - since, callers !== 1)}</p>`;
  };
  const consequences = (): string[] => {
    const row = current();
    if (!row) return [words.hasLeft];
    if (row.isCandidate) return [words.ofCandidate];
    return [row.isFair ? words.ofFair : words.ofRow(row.callers), words.others];
  };
  const [title, lasts] = [words.title(name), untilProcessReturns(key, shown, 'waiters')];
  openDialog({ kind: 'lock', name: key, title, details, consequences, confirm: words.confirm, act, lasts }, redraw);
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
  const lasts = untilNextCooldown(key);
  openDialog({ kind: 'lock', name: key, title, details, consequences, confirm, act, lasts }, redraw);
}

/** Opens a dialog that offers to end a lock's hand-off. */
export function confirmHandOffEnd(shown: LockRow, { state, redraw }: Ui): void {
  const { key } = shown;
  const words = text.endHandOff;
  const act = async (signal: AbortSignal): Promise<string> =>
    (await end({ action: 'endHandOff', key }, signal)).isEnded ? words.done : words.nothing;
  const consequences = (): string[] => {
    const { held, handedOff } = latest(shown, state);
    if (!handedOff) return [words.isOver];
    return [held > 0 ? text.release.keptBy(held) : text.release.frees, words.lateJoin];
  };
  const { title, confirm } = words;
  openDialog({ kind: 'lock', name: key, title, consequences, confirm, act, lasts: untilNextHandOff(key) }, redraw);
}

/** The list's row serves until the lock's details arrive. */
function latest(shown: LockRow, { open }: PageState): LockRow {
  return open?.key === shown.key ? open : shown;
}
