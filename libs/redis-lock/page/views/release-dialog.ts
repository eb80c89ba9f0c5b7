import { html } from 'lit-html';
import type { Member } from '../../src/dashboard/frames.js';
import { release } from '../data/actions.js';
import { time } from '../texts/format.js';
import { text } from '../texts/index.js';
import { ask } from './dialog.js';
import { processName } from './parts.js';

/** Whom a user wants to take a lock, or a place in the queue, from. */
interface Target {
  readonly key: string;
  readonly whom: Member;
  readonly holds: boolean;
}

/** Shows who would lose what before anything happens. */
export function askForRelease({ key, whom, holds }: Target, redraw: () => void): void {
  const words = text.release;
  const name = processName(whom);
  const act = async (): Promise<string> => {
    const { released, removed } = await release({ action: 'release', key, member: whom.member });
    const [taken] = released;
    if (taken) return taken.told ? words.told(name) : words.notTold(name);
    return removed.length > 0 ? words.removed(name) : words.nothing(name);
  };
  ask(
    {
      kind: 'lock',
      name: key,
      title: holds ? words.title(name) : words.removeTitle(name),
      details: (now) => html`<p>${(holds ? words.held : words.waited)(time(whom.since), now - whom.since)}</p>`,
      consequences: holds ? words.consequences : words.removeConsequences,
      confirm: holds ? words.confirm : words.removeConfirm,
      act,
    },
    redraw,
  );
}
