/**
 * Names the prefix under which nothing was found: with a wrong one, every lock seems to be free. A prefix has no
 * characters that a terminal obeys.
 */
export function underPrefix(prefix: string): string {
  return `under the prefix "${prefix}"`;
}

/** What a list says if it's empty. */
export function noLocksText(prefix: string): string {
  return `Nothing is locked ${underPrefix(prefix)}.`;
}
