import { UsageError } from '../failures.js';

/**
 * Reads a flag that takes a number from 1.
 * @throws UsageError
 */
export function numberOf(text: string | undefined, flag: string, otherwise: number): number {
  if (text === undefined) return otherwise;
  if (!/^[1-9]\d{0,8}$/.test(text))
    throw new UsageError(`${flag} must be a positive integer`, `For example: ${flag} ${otherwise}.`);
  return Number(text);
}
