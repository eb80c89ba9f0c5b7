import { UsageError } from '../errors.js';

/**
 * Parses the value of a flag that takes a positive integer.
 * @throws UsageError
 */
export function parsePositiveInteger(text: string | undefined, flag: string, fallback: number): number {
  if (text === undefined) return fallback;
  if (!/^[1-9]\d{0,8}$/.test(text))
    throw new UsageError(`${flag} must be a positive integer`, `For example: ${flag} ${fallback}.`);
  return Number(text);
}
