import { printable } from '../../shared/printable.js';

/**
 * Names the prefix under which nothing was found: with a wrong one, every lock seems to be free. It needs no escaping,
 * since a prefix can't contain control characters.
 */
export function underPrefix(prefix: string): string {
  return `under the prefix "${prefix}"`;
}

/** The message for an empty list. */
export function noLocksText(prefix: string, pattern = '*'): string {
  return `Nothing${pattern === '*' ? '' : ` that matches ${printable(pattern)}`} is locked ${underPrefix(prefix)}.`;
}

/** Follows a key that isn't locked. One that looks like a pattern isn't called free, since its matches may not be. */
export function freeText(key: string, prefix: string): string {
  if (!/[*?]/.test(key)) return `is free ${underPrefix(prefix)}`;
  return `is not the exact key of a lock ${underPrefix(prefix)}. Use list to find keys by a pattern`;
}
