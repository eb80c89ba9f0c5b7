import { regExpOf } from './lua-patterns.ts';

// The runtime for compiled scripts. A table is an array with an unused first element, so that indexes match Lua's.

/** @typedef {string | number | boolean | undefined | readonly unknown[]} Value */

/** @param {unknown} value @returns {number} the operand of an arithmetic operation */
export function number(value) {
  if (typeof value === 'number') return value;
  const converted = typeof value === 'string' ? tonumber(value) : undefined;
  if (converted === undefined) throw new Error(`attempt to perform arithmetic on a ${type(value)} value`);
  return converted;
}

/** @param {unknown} value */
export function tonumber(value) {
  if (typeof value === 'number') return value;
  if (typeof value !== 'string' || value.trim() === '') return undefined;
  const converted = Number(value);
  return Number.isNaN(converted) ? undefined : converted;
}

/**
 * @param {unknown} value
 * @returns {string} the operand of a concatenation: a number keeps 14 digits, as with `%.14g`
 */
export function string(value) {
  if (typeof value === 'string') return value;
  if (typeof value !== 'number') throw new Error(`attempt to concatenate a ${type(value)} value`);
  if (Number.isInteger(value) && Math.abs(value) < 1e14) return String(value);
  const rounded = Number(value.toPrecision(14));
  return Math.abs(rounded) < 1e14
    ? String(rounded)
    : rounded.toExponential().replace(/e([+-])(\d)$/, (_, sign, digit) => `e${sign}0${digit}`);
}

/** @param {unknown} value */
export function type(value) {
  if (value === undefined) return 'nil';
  return typeof value === 'object' ? 'table' : typeof value;
}

/** @param {string | readonly unknown[]} value */
export function length(value) {
  return typeof value === 'string' ? value.length : value.length - 1;
}

/** @type {Map<string, RegExp>} */
const compiled = new Map();

/** @param {string} pattern */
function patternOf(pattern) {
  let found = compiled.get(pattern);
  if (!found) compiled.set(pattern, (found = regExpOf(pattern)));
  return found;
}

/** @param {string} text @param {string} pattern @returns {(string | undefined)[]} */
export function match(text, pattern) {
  const found = patternOf(pattern).exec(text);
  if (!found) return [];
  return found.length > 1 ? found.slice(1) : [found[0]];
}

/**
 * Returns the start of the match. Lua also returns the end, but no script uses it.
 *
 * @param {string} text
 * @param {string} what
 * @param {number} [_from]
 * @param {boolean} [plain]
 */
export function find(text, what, _from, plain) {
  const at = plain ? text.indexOf(what) : text.search(patternOf(what));
  return at < 0 ? undefined : at + 1;
}

/** @param {string} text @param {string} pattern @param {string} put */
export function gsub(text, pattern, put) {
  const { source, flags } = patternOf(pattern);
  return text.replace(new RegExp(source, `${flags}g`), () => put);
}

/** @param {string} text @param {number} from @param {number} [to] */
export function sub(text, from, to = -1) {
  const begin = from < 0 ? Math.max(text.length + from, 0) : from - 1;
  return text.slice(begin, to < 0 ? text.length + to + 1 : to);
}

/** @param {string} how @param {number} value */
export function format(how, value) {
  if (how === '%d') return String(Math.trunc(value));
  if (how !== '%.0f') throw new TypeError(`No script has used the format ${how} so far.`);
  return Number.isInteger(value) ? String(value) : value.toFixed(0);
}

/** @param {readonly unknown[]} table */
export function unpack(table, from = 1, to = table.length - 1) {
  return table.slice(from, to + 1);
}

/** @param {(...args: unknown[]) => unknown} run @param {unknown[]} args */
export function pcall(run, ...args) {
  try {
    return [true, run(...args)];
  } catch (failure) {
    if (failure instanceof TypeError) throw failure;
    return [false, /** @type {Error} */ (failure).message];
  }
}

/** @param {string} message */
export function error(message) {
  throw new Error(message);
}
