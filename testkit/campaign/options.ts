import { parseArgs } from 'node:util';

/** The command line is wrong. */
export class UsageError extends Error {}

/** The options common to all campaigns: duration, seed and output format. */
export interface CampaignOptions {
  ms: number;
  seed: number;
  json: boolean;
}

/**
 * Parses the common options and those in `more`, which each take a string value.
 *
 * @throws UsageError
 */
export function readCampaign<Name extends string>(
  args: string[],
  more: Record<Name, { default?: string }>,
): CampaignOptions & Partial<Record<Name, string>> {
  const { minutes, seed, json, ...rest } = parse(args, more);
  const ms = Number(minutes) * 60_000;
  if (!(ms >= 5_000 && ms <= 24 * 3_600_000)) {
    throw new UsageError(`--minutes is ${shown(minutes)}, but must be a number from 0.1 to 1440`);
  }
  const number = seed === undefined ? Math.floor(Math.random() * 2 ** 32) : Number(seed);
  if (seed === '' || !Number.isInteger(number) || number < 0 || number >= 2 ** 32) {
    throw new UsageError(`--seed is ${shown(seed)}, but must be a whole number from 0 to ${2 ** 32 - 1}`);
  }
  return { ...(rest as Partial<Record<Name, string>>), ms, seed: number, json: json === true };
}

/**
 * @param name of the option
 * @throws UsageError unless the value is in `known`
 */
export function oneOf<T extends string>(name: string, value: string | undefined, known: readonly T[]) {
  const found = known.find((each) => each === value);
  if (!found) throw new UsageError(`--${name} is ${shown(value)}, but must be ${known.join(', ')}`);
  return found;
}

function parse(
  args: string[],
  more: Record<string, { default?: string }>,
): Record<string, string | boolean | undefined> {
  const words = Object.entries({ minutes: { default: '1' }, seed: {}, ...more });
  const options = Object.fromEntries(words.map(([name, word]) => [name, { ...word, type: 'string' as const }]));
  try {
    return parseArgs({ args, options: { ...options, json: { type: 'boolean', default: false } } }).values;
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

function shown(value: string | boolean | undefined) {
  return value === undefined ? 'missing' : `"${value}"`;
}
