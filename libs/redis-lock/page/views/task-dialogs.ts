import { html, type TemplateResult } from 'lit-html';
import type { TaskRow } from '../../src/dashboard/frames.js';
import { ActionError, controlTask } from '../data/actions.js';
import { untilNextRun, untilPauseChanges } from '../data/outdating.js';
import { nameOf } from '../data/tasks.js';
import { roughly, time } from '../texts/format.js';
import { text } from '../texts/index.js';
import type { Confirmation } from './dialog.js';
import { actorName, processName } from './labels-and-links.js';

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
  const { length, untilResumed } = text.pause;
  let until: string | undefined;
  const lengths = PAUSE_HOURS.map((hours) => [`${hours}h`, roughly(hours * 3_600_000)] as const);
  const options = new Map<string | undefined, string>([[undefined, untilResumed], ...lengths]);
  const details = () => choice(length, options, until, (chosen) => (until = chosen));
  return { ...pauseChange('pause', row, () => until), details };
}

export const resumeConfirmation = (row: TaskRow): Confirmation => pauseChange('resume', row);

/** Changes only the pause that the row showed, since somebody else may pause the task while the dialog is open. */
function pauseChange(action: 'pause' | 'resume', row: TaskRow, until?: () => string | undefined): Confirmation {
  const { title, consequences, confirm, done } = text[action];
  const task = nameOf(row);
  let endsPaused = action === 'pause';
  const act = async (signal: AbortSignal): Promise<string> => {
    const { otherPause } = await controlTask({ action, task, until: until?.(), seen: row.pause ?? null }, signal);
    if (!otherPause) return done;
    endsPaused = true;
    return text.pausedMeanwhile(actorName(otherPause.by));
  };
  const lasts = untilPauseChanges(row.key, () => endsPaused);
  return { kind: 'task', name: task, title, consequences, confirm, act, lasts };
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
