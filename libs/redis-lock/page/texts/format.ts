// How numbers, times and durations look in the language of the page.

type Width = 'narrow' | 'long';
type Unit = 'millisecond' | 'second' | 'minute' | 'hour' | 'day';

const SECOND = 1_000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

let locale = 'en';
/** Cached, because creating a formatter takes far longer than using it. */
const formatters = new Map<string, { format(value: number): string }>();

export function setLocale(language: string): void {
  locale = language;
  formatters.clear();
}

function cached(id: string, make: () => { format(value: number): string }): (value: number) => string {
  let formatter = formatters.get(id);
  if (!formatter) formatters.set(id, (formatter = make()));
  return (value) => formatter.format(value);
}

function inUnit(value: number, unit: Unit, unitDisplay: Width): string {
  const options = { style: 'unit', unit, unitDisplay, maximumFractionDigits: 1 } as const;
  return cached(`${unit} ${unitDisplay}`, () => new Intl.NumberFormat(locale, options))(value);
}

export function count(value: number): string {
  return cached('count', () => new Intl.NumberFormat(locale, { maximumFractionDigits: 1 }))(value);
}

/** How long something has lasted, in whole seconds: `4m 12s`. */
export function age(ms: number): string {
  const all = Math.max(0, ms);
  const two = (unit: Unit, size: number, next: Unit, part: number) => {
    const rest = Math.floor((all % size) / part);
    const first = inUnit(Math.floor(all / size), unit, 'narrow');
    return rest === 0 ? first : `${first} ${inUnit(rest, next, 'narrow')}`;
  };
  if (all >= DAY) return two('day', DAY, 'hour', HOUR);
  if (all >= HOUR) return two('hour', HOUR, 'minute', MINUTE);
  if (all >= MINUTE) return two('minute', MINUTE, 'second', SECOND);
  return inUnit(Math.floor(all / SECOND), 'second', 'narrow');
}

/** A measured time: `12ms`, `1.4s`. */
export function span(ms: number): string {
  if (ms >= MINUTE) return age(ms);
  return ms >= SECOND ? inUnit(ms / SECOND, 'second', 'narrow') : inUnit(Math.round(ms), 'millisecond', 'narrow');
}

const stepsOf = (unit: number, factors: readonly number[]): number[] => factors.map((factor) => factor * unit);

/** The steps of an axis whose labels {@link count} shows without rounding. A step of 0.25 would read "0.3". */
export const COUNT_STEPS = Array.from({ length: 12 }, (_, power) => stepsOf(10 ** power, [1, 2, 5]))
  .flat()
  .map((tenths) => tenths / 10);

/** The same for {@link span}. */
export const SPAN_STEPS = [
  ...[1, 10, 100].flatMap((ms) => stepsOf(ms, [1, 2, 5])),
  ...[SECOND, MINUTE].flatMap((unit) => stepsOf(unit, [1, 2, 5, 10, 15, 30])),
  ...stepsOf(HOUR, [1, 2, 3, 6, 12]),
  ...[DAY, 10 * DAY, 100 * DAY].flatMap((unit) => stepsOf(unit, [1, 2, 5])),
];

/** A duration in a sentence: `4 minutes`. */
export function roughly(ms: number): string {
  if (ms >= DAY) return inUnit(Math.floor(ms / DAY), 'day', 'long');
  if (ms >= HOUR) return inUnit(Math.floor(ms / HOUR), 'hour', 'long');
  if (ms >= MINUTE) return inUnit(Math.floor(ms / MINUTE), 'minute', 'long');
  return inUnit(Math.max(0, Math.floor(ms / SECOND)), 'second', 'long');
}

/** The time of day, with the date unless that's today. */
export function time(at: number): string {
  const today = new Date(at).toDateString() === new Date().toDateString();
  const day = today ? {} : ({ month: 'short', day: 'numeric' } as const);
  const options = { ...day, hour: '2-digit', minute: '2-digit', second: '2-digit', hourCycle: 'h23' } as const;
  return cached(`time ${today}`, () => new Intl.DateTimeFormat(locale, options))(at);
}
