import { LockArgumentError } from '../shared/lock.errors.js';
import { parseJson } from '../shared/parse-json.js';

/** Encodes some strings as one URL-safe cursor for a list of locks. */
export function encodeCursor(parts: readonly string[]): string {
  return Buffer.from(JSON.stringify(parts)).toString('base64url');
}

/**
 * Decodes a cursor.
 * @param isValid checks whether the strings can come from this store.
 * @throws LockArgumentError for a string that {@link encodeCursor} didn't return.
 */
export function decodeCursor(cursor: string, isValid: (parts: readonly string[]) => boolean): readonly string[] {
  const parts = parseJson(Buffer.from(cursor, 'base64url').toString());
  if (Array.isArray(parts) && parts.every((part) => typeof part === 'string') && isValid(parts)) return parts;
  const shown = JSON.stringify(cursor.slice(0, 60));
  throw new LockArgumentError(
    `list: option "cursor" must be the cursor of an earlier page (got ${shown}). Omit it to start over.`,
    'list',
    { message: 'list: option "cursor" must be the cursor of an earlier page. Omit it to start over.' },
  );
}
