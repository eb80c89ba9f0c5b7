import { html, type TemplateResult } from 'lit-html';
import type { TaskRow } from '../../src/dashboard/frames.js';
import { ActionError, controlTask } from '../data/actions.js';
import { untilNextRun, untilPauseChanges } from '../data/outdating.js';
import { nameOf } from '../data/tasks.js';
import { roughly, time } from '../texts/format.js';
import { text } from '../texts/index.js';
import type { Confirmation } from './dialog.js';
import { processName } from './labels-and-links.js';

const PAUSE_HOURS = [1, 4, 8, 12, 24, 72, 168];

/** Offers the ticks that failed or were missed. If one of them is why the task is flagged, it's preselected. */
export function runConfirmation(row: TaskRow): Confirmation {
  const { title, consequences, confirm, ...words } = text.run;
  const task = nameOf(row);
  const ticks = row.health.undoneTicks;
  let tick = row.health.tickToRerun;
  const options = new Map([[undefined, words.noTick], ...ticks.map((each) => [each, time(each)] as const)]);
  const act = async (signal: AbortSignal): Promise<string> => {
    const { started } = await controlTask({ action: 'run', task, tick }, signal);
    if (!started) throw new ActionError(false, { message: words.busy });
    return words.started(processName(started));
  };
  const details = () => choice(words.tick, options, tick, (chosen) => (tick = chosen));
  return {
    kind: 'task',
    name: task,
    title,
    consequences,
    confirm,
    act,
    lasts: untilNextRun(row.key),
    ...(ticks.length > 0 && { details }),
  };
}

export function pauseConfirmation(row: TaskRow): Confirmation {
  const { title, consequences, confirm, ...words } = text.pause;
  const task = nameOf(row);
  let until: string | undefined;
  const lengths = PAUSE_HOURS.map((hours) => [`${hours}h`, roughly(hours * 3_600_000)] as const);
  const options = new Map<string | undefined, string>([[undefined, words.untilResumed], ...lengths]);
  const act = async (signal: AbortSignal): Promise<string> => {
    await controlTask({ action: 'pause', task, until }, signal);
    return words.done;
  };
  const details = () => choice(words.length, options, until, (chosen) => (until = chosen));
  return {
    kind: 'task',
    name: task,
    title,
    details,
    consequences,
    confirm,
    act,
    lasts: untilPauseChanges(row.key, true),
  };
}

export function resumeConfirmation(row: TaskRow): Confirmation {
  const { title, consequences, confirm, done } = text.resume;
  const task = nameOf(row);
  const act = async (signal: AbortSignal): Promise<string> => {
    await controlTask({ action: 'resume', task }, signal);
    return done;
  };
  return { kind: 'task', name: task, title, consequences, confirm, act, lasts: untilPauseChanges(row.key, false) };
}

function choice<Value>(
  label: string,
  options: ReadonlyMap<Value | undefined, string>,
  chosen: Value | undefined,
  onChoose: (value: Value | undefined) => void,
): TemplateResult {
  const onChange = ({ target }: Event) => onChoose([...options.keys()][(target as HTMLSelectElement).selectedIndex]);
  return html`<p class="choice">
    <label for="choice">${label}</label>
    <select id="choice" @change=${onChange}>
      ${[...options].map(([value, name]) => html`<option ?selected=${value === chosen}>${name}</option>`)}
    </select>
  </p>`;
}
