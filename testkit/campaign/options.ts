import { parseArgs } from 'node:util';

/** The command line is wrong. */
export class UsageError extends Error {}

/**
 * The options common to all campaigns: duration, seed and output format.
 *
 * @typedef {{ ms: number, seed: number, json: boolean }} CampaignOptions
 */

/**
 * Parses the common options and those in `more`, which each take a string value.
 *
 * @template {string} Name
 * @param {string[]} args
 * @param {Record<Name, { default?: string }>} more
 * @returns {CampaignOptions & Partial<Record<Name, string>>}
 * @throws UsageError
 */
export function readCampaign(args, more) {
  const { minutes, seed, json, ...rest } = parse(args, more);
  const ms = Number(minutes) * 60_000;
  if (!(ms >= 5_000 && ms <= 24 * 3_600_000)) {
    throw new UsageError(`--minutes is ${shown(minutes)}, but must be a number from 0.1 to 1440`);
  }
  const number = seed === undefined ? Math.floor(Math.random() * 2 ** 32) : Number(seed);
  if (seed === '' || !Number.isInteger(number) || number < 0 || number >= 2 ** 32) {
    throw new UsageError(`--seed is ${shown(seed)}, but must be a whole number from 0 to ${2 ** 32 - 1}`);
  }
  return { .../** @type {Partial<Record<Name, string>>} */ (rest), ms, seed: number, json: json === true };
}

/**
 * @template {string} T
 * @param {string} name of the option
 * @param {string | undefined} value
 * @param {readonly T[]} known
 * @throws UsageError unless the value is in `known`
 */
export function oneOf(name, value, known) {
  const found = known.find((each) => each === value);
  if (!found) throw new UsageError(`--${name} is ${shown(value)}, but must be ${known.join(', ')}`);
  return found;
}

/**
 * @param {string[]} args
 * @param {Record<string, { default?: string }>} more
 * @returns {Record<string, string | boolean | undefined>}
 */
function parse(args, more) {
  const words = Object.entries({ minutes: { default: '1' }, seed: {}, ...more });
  const options = Object.fromEntries(
    words.map(([name, word]) => [name, { ...word, type: /** @type {const} */ ('string') }]),
  );
  try {
    return parseArgs({ args, options: { ...options, json: { type: 'boolean', default: false } } }).values;
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

/** @param {string | boolean | undefined} value */
function shown(value) {
  return value === undefined ? 'missing' : `"${value}"`;
}
