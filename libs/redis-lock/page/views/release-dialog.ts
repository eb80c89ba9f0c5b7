import { html, type TemplateResult } from 'lit-html';
import type { Holder, LockRow } from '../../src/dashboard/frames.js';
import type { LockMember } from '../../src/shared/lock-members.js';
import { endCooldown, release } from '../data/actions.js';
import { untilNextCooldown, untilProcessReturns } from '../data/outdating.js';
import { time } from '../texts/format.js';
import { text } from '../texts/index.js';
import { openDialog } from './dialog.js';
import { cooldownText } from './lease.js';
import { processName } from './labels-and-links.js';
import type { Ui } from './ui.js';

/** The member that is to lose its lock or its place in the queue. */
interface Target {
  readonly key: string;
  readonly member: LockMember & Pick<Holder, 'callers'>;
  readonly holds: boolean;
}

/** Opens a dialog that shows who would lose what. */
export function confirmRelease({ key, member, holds }: Target, redraw: () => void): void {
  const words = text.release;
  const name = processName(member);
  const consequences = [...words.consequences, ...(key.startsWith('scheduler:') ? [words.ofTask] : [])];
  const act = async (signal: AbortSignal): Promise<string> => {
    const request = { action: 'release', key, member: member.member, isWaiter: !holds } as const;
    const { released, removed } = await release(request, signal);
    const [taken] = released;
    if (taken) return taken.told ? words.notified(name) : words.notNotified(name);
    if (removed.length > 0) return words.removed(name);
    return holds ? words.nothing(name) : words.notWaiting(name);
  };
  const details = ({ state, now }: Ui): TemplateResult => {
    // The callers that a waiter stands for come and go while the dialog is open.
    const { since } = state.open?.waiters.find((waiter) => waiter.member === member.member) ?? member;
    const { callers: readers } = state.open?.holders.find((holder) => holder.member === member.member) ?? member;
    const mayBeShared = holds && readers !== 1 && (member.mode === 'read' || state.open?.isKindUnknown);
    return html`<p>${(holds ? words.held : words.waited)(time(since), now - since)}</p>
      ${mayBeShared ? html`<p><strong>${words.ofReaders(readers)}</strong></p>` : undefined}`;
  };
  openDialog(
    {
      kind: 'lock',
      name: key,
      title: holds ? words.title(name) : words.removeTitle(name),
      details,
      consequences: holds ? consequences : words.removeConsequences,
      confirm: holds ? words.confirm : words.removeConfirm,
      act,
      lasts: untilProcessReturns(key, member, holds ? 'holders' : 'waiters'),
    },
    redraw,
  );
}

/** Opens a dialog that offers to end a lock's cooldown. */
export function confirmCooldownEnd(row: LockRow, restsUntil: number, { state, redraw }: Ui): void {
  const { key } = row;
  const { title, consequences, confirm, done, nothing } = text.endCooldown;
  const act = async (signal: AbortSignal): Promise<string> => {
    const { isEnded } = await endCooldown({ action: 'endCooldown', key, restMs: restsUntil - state.now }, signal);
    return isEnded ? done : nothing;
  };
  const details = () => html`<p>${cooldownText(row)}</p>`;
  const lasts = untilNextCooldown(key);
  openDialog({ kind: 'lock', name: key, title, details, consequences, confirm, act, lasts }, redraw);
}
