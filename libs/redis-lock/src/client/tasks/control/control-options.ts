import { isDate } from 'node:util/types';
import { processName } from '../../../shared/process-name.js';
import { parseDuration, RETENTION } from '../../../shared/duration.js';
import { assertKnownOptions, throwInvalidOption, type Subject } from '../../../shared/invalid-option.js';
import { isAnyTemporal, isTemporal, type TemporalValue } from '../../../shared/temporal.js';
import { time } from '../../../shared/time.js';
import { isTime } from '../../../shared/shapes.js';

/** A time: ms since 1970, a `Date`, a `Temporal.Instant`, or ISO 8601 text with its offset, such as `'2026-03-01T02:00Z'`. */
export type TaskTime = number | Date | TemporalValue<'Instant'> | string;

/** Options for resuming a task. */
export interface ResumeTaskOptions {
  /**
   * The operator's name, for the task's record.
   * @default `<hostname>-<pid>` of this process
   */
  by?: string | undefined;
}

/** Options for running a task by hand. */
export interface RunTaskOptions extends ResumeTaskOptions {
  /**
   * The past tick to run, that is, a time at which the task was due. The task gets it as `currentTask().tick`. If the
   * run succeeds, that tick is recorded as done.
   */
  tick?: TaskTime | undefined;
}

/** Options for pausing a task. */
export interface PauseTaskOptions extends ResumeTaskOptions {
  /**
   * When the pause ends by itself: a time, or a duration from now with its unit, such as `'8h'`. If the task is due at
   * exactly that time, it runs.
   */
  until?: TaskTime | TemporalValue<'Duration'> | undefined;
}

const ISO_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?)(Z|[+-]\d\d:\d\d)$/;

/** A smaller number is probably seconds since 1970, or a duration. */
const EARLIEST = Date.UTC(2000, 0);

const MAX_BY_LENGTH = 200;

/** @throws LockArgumentError */
export function resolveRunOptions(options: RunTaskOptions, key: string): { tick: number | undefined; by: string } {
  const subject = { label: 'runTask', key };
  const by = resolveBy(options, ['tick'], subject);
  if (options.tick === undefined) return { tick: undefined, by };
  const tick = parseTime(options.tick) ?? throwInvalidOption('tick', options.tick, timeFormats(options.tick), subject);
  if (tick > time.wallNow()) throwInvalidOption('tick', options.tick, 'in the past', subject);
  return { tick, by };
}

/** @throws LockArgumentError */
export function resolvePauseOptions(options: PauseTaskOptions, key: string): { until: number | undefined; by: string } {
  const subject = { label: 'pauseTask', key };
  const by = resolveBy(options, ['until'], subject);
  const given = options.until;
  if (given === undefined) return { until: undefined, by };
  const now = time.wallNow();
  const until = parseTime(given) ?? parseFromNow(given, now);
  if (until === undefined) {
    const duration = isAnyTemporal(given)
      ? 'a positive duration without months or years, or'
      : "a duration such as '8h',";
    return throwInvalidOption('until', given, `${duration} ${timeFormats(given)}`, subject);
  }
  if (until <= now) throwInvalidOption('until', given, 'in the future', subject);
  return { until, by };
}

/** @throws LockArgumentError */
export function resolveBy(options: ResumeTaskOptions, others: readonly string[], subject: Subject): string {
  assertKnownOptions(options, [...others, 'by'], subject);
  const { by = processName() } = options;
  if (typeof by === 'string' && by !== '' && by.length <= MAX_BY_LENGTH && by.isWellFormed()) return by;
  return throwInvalidOption('by', by, `a name of up to ${MAX_BY_LENGTH} characters`, subject);
}

/** What to pass instead of a value that is no time. */
function timeFormats(given: unknown): string {
  return isAnyTemporal(given)
    ? "a Temporal.Instant from the year 2000 on, such as a ZonedDateTime's toInstant()"
    : "a Date, ms since 1970, or text with an offset such as '2026-03-01T02:00Z'";
}

function parseTime(value: unknown): number | undefined {
  const at = toEpochMs(value);
  return isTime(at) && Number.isInteger(at) && at >= EARLIEST ? at : undefined;
}

function toEpochMs(value: unknown): unknown {
  if (typeof value === 'string') return parseText(value.trim());
  if (isTemporal(value, 'Instant')) return value.epochMilliseconds;
  return isDate(value) ? value.getTime() : value;
}

/** A duration needs its unit here, because a bare number is a time. */
function parseFromNow(value: unknown, now: number): number | undefined {
  const hasUnit = typeof value === 'string' ? /[a-z]/i.test(value) : isTemporal(value, 'Duration');
  try {
    return hasUnit ? now + parseDuration(value, '', '', RETENTION) : undefined;
  } catch {
    return undefined;
  }
}

function parseText(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  const [, day, clock, offset] = ISO_TIME.exec(text) ?? [];
  // `Date` parses February 30 as a day in March.
  const isDay = day !== undefined && new Date(`${day}T00:00Z`).getUTCDate() === Number(day.slice(-2));
  return isDay ? Date.parse(`${day}T${clock}${offset}`) : NaN;
}
