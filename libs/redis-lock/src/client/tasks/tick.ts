/** A luxon date, which the `cron` package calculates with. */
interface DateLike {
  readonly hour?: number;
  minus?(ms: number): DateLike;
  toMillis(): number;
}

/** The part of `CronTime` that we use. It comes from the `cron` package, with which @nestjs/schedule runs its jobs. */
export interface CronTimeLike {
  /** Whether it's a single date instead of an expression. */
  readonly realDate?: boolean;
  readonly source?: unknown;
  readonly timeZone?: string | undefined;
  /** In minutes. */
  readonly utcOffset?: number | undefined;
  /** The first time of the schedule after `start`, in whole seconds. */
  getNextDateFrom(start: Date, timeZone?: string): DateLike;
}

/** The tick that a call of a scheduled task belongs to. */
export interface ScheduledCall {
  /**
   * The time of the tick, in ms since 1970; undefined if the schedule has no fixed times, or if no tick has just
   * passed.
   */
  readonly tick: number | undefined;
  /** The time until the next tick, in ms; undefined if unknown. */
  readonly periodMs: number | undefined;
}

/** A call that doesn't belong to a tick, or whose schedule is unknown. */
export const NO_TICK: ScheduledCall = { tick: undefined, periodMs: undefined };

/** A call within this time after a tick belongs to that tick, in ms. Clocks and timers are less late than that. */
export const TICK_WINDOW_MS = 60_000;

/** The largest clock change, in Antarctica/Troll. */
const LONGEST_CHANGE_MS = 2 * 3_600_000;

export function isCronTime(value: unknown): value is CronTimeLike {
  return typeof (value as Partial<CronTimeLike> | null | undefined)?.getNextDateFrom === 'function';
}

/** Finds the last tick before a call. It uses the schedule's own arithmetic, so that every node finds the same one. */
export function tickOf(time: CronTimeLike, now: number): ScheduledCall {
  if (time.realDate) {
    const tick = (time.source as Partial<DateLike> | undefined)?.toMillis?.();
    const isJustNow = tick !== undefined && tick <= now && now - tick < TICK_WINDOW_MS;
    return isJustNow ? { tick, periodMs: undefined } : NO_TICK;
  }
  // Nearly every call comes within a second, which leaves few ticks to go through even if there's one every second.
  for (const backMs of [1_000, TICK_WINDOW_MS]) {
    let last: number | undefined;
    for (const tick of ticksAfter(time, now - backMs)) {
      if (tick > now) break;
      last = tick;
    }
    if (last !== undefined) return { tick: last, periodMs: periodsAfter(time, last, 1)[0] };
  }
  const tick = movedTick(time, now);
  return tick === undefined ? NO_TICK : { tick, periodMs: periodsAfter(time, tick, 1)[0] };
}

/**
 * A tick of the last minute that a clock change has moved, such as a skipped 02:30 that fires at 03:30. The schedule
 * only yields it when asked from just before the change. Clocks change on a quarter hour, by two hours at most.
 */
function movedTick(time: CronTimeLike, now: number): number | undefined {
  const quarterMs = 15 * 60_000;
  for (let back = 0; back <= 8; back++) {
    const change = (Math.floor(now / quarterMs) - back) * quarterMs;
    const tick = nextAfter(time, change - 1, zoneOf(time));
    if (tick === undefined || (tick <= now && now - tick < TICK_WINDOW_MS)) return tick;
  }
  return undefined;
}

/** The lengths of the next `count` periods, in ms. */
export function periodsAfter(time: CronTimeLike, start: number, count: number): number[] {
  const periods: number[] = [];
  let last: number | undefined;
  for (const tick of ticksAfter(time, start)) {
    periods.push(tick - (last ?? start));
    last = tick;
    if (periods.length === count) break;
  }
  return periods;
}

function* ticksAfter(time: CronTimeLike, start: number): Generator<number> {
  const zone = zoneOf(time);
  for (let last = start; ;) {
    const next = nextAfter(time, last, zone);
    // When the clocks go back, the schedule's arithmetic may stand still for an hour.
    if (next === undefined || next <= last) return;
    yield next;
    last = next;
  }
}

/** Returns undefined if no date ever matches, as for February 30. */
function nextAfter(time: CronTimeLike, start: number, zone: string | undefined): number | undefined {
  try {
    const date = time.getNextDateFrom(new Date(start), zone);
    const earlier = date.toMillis() - LONGEST_CHANGE_MS;
    // Of a local time that occurs twice, the schedule only finds the first if the clocks went back by an hour or less.
    const isRepeated = earlier > start && date.minus && date.minus(LONGEST_CHANGE_MS).hour === date.hour;
    return isRepeated ? earlier : date.toMillis();
  } catch {
    return undefined;
  }
}

function zoneOf({ timeZone, utcOffset }: CronTimeLike): string | undefined {
  if (timeZone || utcOffset === undefined || utcOffset === null) return timeZone;
  const minutes = Math.abs(utcOffset);
  const two = (part: number): string => String(part).padStart(2, '0');
  return `UTC${utcOffset < 0 ? '-' : '+'}${two(Math.trunc(minutes / 60))}:${two(minutes % 60)}`;
}
