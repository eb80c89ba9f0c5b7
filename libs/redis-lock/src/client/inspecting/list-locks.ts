import type { ListCommand, ListReply, LockDescription } from '../../store/lock-store.js';
import { toLockDetails, type LockDetails } from './lock-details.js';

/** One page of the result of `list`. */
export interface LockPage {
  readonly locks: readonly LockDetails[];
  /**
   * The cursor to pass to `list` for the next page, or undefined if this is the last page. The next page may be empty.
   * The cursor is safe to put in a URL.
   */
  readonly cursor: string | undefined;
}

/** Fetches from the store until the page is full. Each command stays short, even if few keys match. */
export async function listLocks(
  { match, limit, cursor }: ListCommand,
  fetchPage: (command: ListCommand) => Promise<ListReply>,
): Promise<LockPage> {
  const locks: LockDescription[] = [];
  let next = cursor;
  do {
    const page = await fetchPage({ match, limit: limit - locks.length, cursor: next });
    locks.push(...page.locks);
    next = page.cursor;
  } while (next !== undefined && locks.length < limit);
  return { locks: locks.map(toLockDetails), cursor: next };
}
