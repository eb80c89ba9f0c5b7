import { regExpOf } from './lua-patterns.ts';

// The runtime for compiled scripts. A table is an array with an unused first element, so that indexes match Lua's.

/** @returns the operand of an arithmetic operation */
export function number(value: unknown): number {
  if (typeof value === 'number') return value;
  const converted = typeof value === 'string' ? tonumber(value) : undefined;
  if (converted === undefined) throw new Error(`attempt to perform arithmetic on a ${type(value)} value`);
  return converted;
}

export function tonumber(value: unknown) {
  if (typeof value === 'number') return value;
  if (typeof value !== 'string' || value.trim() === '') return undefined;
  const converted = Number(value);
  return Number.isNaN(converted) ? undefined : converted;
}

/** @returns the operand of a concatenation: a number keeps 14 digits, as with `%.14g` */
export function string(value: unknown): string {
  if (typeof value === 'string') return value;
  if (typeof value !== 'number') throw new Error(`attempt to concatenate a ${type(value)} value`);
  if (Number.isInteger(value) && Math.abs(value) < 1e14) return String(value);
  const rounded = Number(value.toPrecision(14));
  return Math.abs(rounded) < 1e14
    ? String(rounded)
    : rounded.toExponential().replace(/e([+-])(\d)$/, (_, sign, digit) => `e${sign}0${digit}`);
}

export function type(value: unknown) {
  if (value === undefined) return 'nil';
  return typeof value === 'object' ? 'table' : typeof value;
}

export function length(value: string | readonly unknown[]) {
  return typeof value === 'string' ? value.length : value.length - 1;
}

const compiled = new Map<string, RegExp>();

function patternOf(pattern: string) {
  let found = compiled.get(pattern);
  if (!found) compiled.set(pattern, (found = regExpOf(pattern)));
  return found;
}

export function match(text: string, pattern: string): (string | undefined)[] {
  const found = patternOf(pattern).exec(text);
  if (!found) return [];
  return found.length > 1 ? found.slice(1) : [found[0]];
}

/** Returns the start of the match. Lua also returns the end, but no script uses it. */
export function find(text: string, what: string, _from?: number, plain?: boolean) {
  const at = plain ? text.indexOf(what) : text.search(patternOf(what));
  return at < 0 ? undefined : at + 1;
}

export function gsub(text: string, pattern: string, put: string) {
  const { source, flags } = patternOf(pattern);
  return text.replace(new RegExp(source, `${flags}g`), () => put);
}

export function sub(text: string, from: number, to = -1) {
  const begin = from < 0 ? Math.max(text.length + from, 0) : from - 1;
  return text.slice(begin, to < 0 ? text.length + to + 1 : to);
}

export function format(how: string, value: number) {
  if (how === '%d') return String(Math.trunc(value));
  if (how !== '%.0f') throw new TypeError(`No script has used the format ${how} so far.`);
  return Number.isInteger(value) ? String(value) : value.toFixed(0);
}

export function unpack(table: readonly unknown[], from = 1, to = table.length - 1) {
  return table.slice(from, to + 1);
}

export function pcall(run: (...args: unknown[]) => unknown, ...args: unknown[]) {
  try {
    return [true, run(...args)];
  } catch (failure) {
    if (failure instanceof TypeError) throw failure;
    return [false, (failure as Error).message];
  }
}

export function error(message: string) {
  throw new Error(message);
}
