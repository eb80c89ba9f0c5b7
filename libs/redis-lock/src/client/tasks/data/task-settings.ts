import { parseDeclared, type Declared } from './task-record.js';
import { isTime } from '../../../shared/shapes.js';
import { parseJson } from '../../../shared/parse-json.js';

/** How many pauses are remembered, for nodes that were down the whole time. */
const KEPT_PAUSES = 20;

/** A period in which no run starts, in ms since 1970. A tick at `until` runs. */
export interface Period {
  readonly since: number;
  /** Undefined if the period is open-ended. */
  readonly until?: number | undefined;
}

export interface Pause extends Period {
  readonly by: string;
  /** The operator who ended the pause by hand. */
  readonly resumedBy?: string | undefined;
}

/** The task state that is stored separately from the record, because it must be writable during a run. */
export interface TaskSettings {
  /** In order of creation. The pauses' times come from different clocks, and may overlap. */
  readonly pauses: readonly Pause[];
  readonly declared?: Declared | undefined;
  /** When a node last saw that the application had stopped or deleted its job. */
  readonly stoppedAt?: number | undefined;
}

export const NO_SETTINGS: TaskSettings = { pauses: [] };

export function parseSettings(text: string | undefined): TaskSettings | undefined {
  const settings = parseJson(text) as TaskSettings | null | undefined;
  if (!Array.isArray(settings?.pauses)) return undefined;
  const pauses = (settings.pauses as readonly Pause[]).filter((each) => isTime(each?.since) && isTime(each.until ?? 0));
  const stoppedAt = isTime(settings.stoppedAt) ? settings.stoppedAt : undefined;
  return { ...settings, pauses, declared: parseDeclared(settings.declared), stoppedAt };
}

/** Returns the active pause. Ignores its start time, which comes from another node's clock. */
export function currentPause({ pauses }: TaskSettings, now: number): Pause | undefined {
  const last = pauses.at(-1);
  return last && last.resumedBy === undefined && (last.until ?? Infinity) > now ? last : undefined;
}

export function isPausedTick({ pauses }: TaskSettings, tick: number): boolean {
  return pauses.some(({ since, until = Infinity }) => since <= tick && tick < until);
}

/** Returns the parts of a time span that no period covers. Each span excludes its start and includes its end. */
export function spansOutside(periods: readonly Period[], start: number, end: number): [number, number][] {
  const spans: [number, number][] = [];
  let from = start;
  for (const { since, until = Infinity } of [...periods].sort((one, other) => one.since - other.since)) {
    if (until <= since) continue;
    spans.push([from, Math.min(end, since - 1)]);
    from = Math.max(from, until - 1);
  }
  spans.push([from, end]);
  return spans.filter(([after, until]) => after < until);
}

/** Starts a pause, or changes the end of the current one. */
export function withPause(settings: TaskSettings, { since, until, by }: Pause): TaskSettings {
  const current = currentPause(settings, since);
  const earlier = settings.pauses.filter((pause) => pause !== current);
  return { ...settings, pauses: [...earlier, { since: current?.since ?? since, until, by }].slice(-KEPT_PAUSES) };
}

/** Ends the current pause, if there is one. */
export function withResume(settings: TaskSettings, now: number, by: string): TaskSettings {
  const current = currentPause(settings, now);
  if (!current) return settings;
  return { ...settings, pauses: [...settings.pauses.slice(0, -1), { ...current, until: now, resumedBy: by }] };
}
