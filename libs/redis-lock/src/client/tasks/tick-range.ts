import { periodsAfter, type CronTimeLike } from './tick.js';

/** Counting stops here: a task that runs every second may have been down for weeks. */
const MOST_COUNTED = 100;

/** The time zone of this process, which is slow to look up. */
let localZone: string | undefined;

/** Consecutive ticks, in ms since 1970. */
export interface TickRange {
  readonly firstTick: number;
  /** The last of them. */
  readonly tick: number;
  /** How many there are, up to 100. */
  readonly count: number;
}

/** The first tick after a time; Infinity if there is none. */
export function nextTick(cron: CronTimeLike, after: number): number {
  if (cron.realDate) return Number(cron.source) > after ? Number(cron.source) : Infinity;
  // When the clocks go back, the schedule's arithmetic may stand still for an hour.
  for (const start of [after, after + 3_600_000]) {
    const [periodMs] = periodsAfter(cron, start, 1);
    if (periodMs !== undefined) return start + periodMs;
  }
  return Infinity;
}

/** The last tick that is later than `after` and no later than `until`. Found by bisection: `cron` only looks ahead. */
export function lastTick(cron: CronTimeLike, after: number, until: number): number | undefined {
  let last = nextTick(cron, after);
  if (last > until) return undefined;
  for (let end = until; nextTick(cron, last) <= end;) {
    const middle = Math.floor((last + end) / 2);
    const next = nextTick(cron, middle);
    if (next <= end) last = next;
    else end = middle;
  }
  return last;
}

/** The ticks that are later than `after` and no later than `until`; undefined if there are none. */
export function ticksBetween(cron: CronTimeLike, after: number, until: number): TickRange | undefined {
  const tick = lastTick(cron, after, until);
  if (tick === undefined) return undefined;
  const firstTick = nextTick(cron, after);
  let count = 1;
  for (let at = firstTick; at < tick && count < MOST_COUNTED; at = nextTick(cron, at)) count++;
  return { firstTick, tick, count };
}

/** A text that differs between schedules whose ticks differ. */
export function scheduleText({ realDate, source, timeZone, utcOffset }: CronTimeLike): string {
  if (realDate) return String(Number(source));
  localZone ??= new Intl.DateTimeFormat().resolvedOptions().timeZone;
  return `${String(source)} ${timeZone ?? utcOffset ?? localZone}`;
}
