import { encodeCursor, decodeCursor } from '../../cursor.js';

/** Where a list of locks continues. */
export interface ScanPosition {
  /** The name of the server that is being scanned. */
  readonly server: string;
  /** The cursor of its next SCAN; undefined if it has been scanned to the end. */
  readonly scan: string | undefined;
  /** Keys that were found there, but didn't fit on the page. */
  readonly left: readonly string[];
}

/** Encodes a position as a cursor. */
export function encodePosition({ server, scan = '', left }: ScanPosition): string {
  return encodeCursor([server, scan, ...left]);
}

/** @throws LockArgumentError for a string that {@link encodePosition} didn't return. */
export function decodePosition(cursor: string): ScanPosition {
  const [server = '', scan = '', ...left] = decodeCursor(
    cursor,
    ([, next]) => next !== undefined && /^\d{0,20}$/.test(next),
  );
  return { server, scan: scan === '' ? undefined : scan, left };
}
