/**
 * Names the prefix under which nothing was found: with a wrong one, every lock seems to be free. It needs no escaping,
 * since a prefix can't contain control characters.
 */
export function underPrefix(prefix: string): string {
  return `under the prefix "${prefix}"`;
}

/** The message for an empty list. */
export function noLocksText(prefix: string): string {
  return `Nothing is locked ${underPrefix(prefix)}.`;
}
