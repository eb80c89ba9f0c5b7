import { CONTROL_CHARACTERS } from '../../shared/printable.js';

/** Serializes a value as one line of JSON that is safe for a terminal and parses back to the same value. */
export function printableJson(value: unknown): string {
  return JSON.stringify(value).replace(
    CONTROL_CHARACTERS,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
