export type View = 'locks' | 'activity' | 'processes' | 'tasks';

/** What the page shows, according to its address. */
export interface Route {
  readonly view: View | 'lock';
  /** The lock that is open. */
  readonly key?: string;
  /** What the locks or the tasks are filtered by. */
  readonly filter: string;
}

const VIEWS: ReadonlySet<string> = new Set<View>(['activity', 'processes', 'tasks']);

/** The address of a view. Everything is in the hash, since the path belongs to the app. */
export const hrefOf = (view: View): string => (view === 'locks' ? '#/' : `#/${view}`);

export const hrefOfLock = (key: string): string => `#/lock/${encodeURIComponent(key.toWellFormed())}`;

export const hrefOfFilter = (filter: string, view: View = 'locks'): string =>
  filter === '' ? hrefOf(view) : `${hrefOf(view)}?filter=${encodeURIComponent(filter.toWellFormed())}`;

export function readRoute(hash: string): Route {
  const [, view = '', rest = ''] = /^#\/(\w*)(.*)$/s.exec(hash) ?? [];
  if (view === 'lock' && rest.length > 1) return { view, key: decode(rest.slice(1)), filter: '' };
  const filter = rest.startsWith('?filter=') ? decode(rest.slice('?filter='.length)) : '';
  return { view: VIEWS.has(view) ? (view as View) : 'locks', filter };
}

/** The longest key, in bytes of UTF-8. */
export const MAX_KEY_BYTES = 1_024;

/** Whether a text is short enough to be a key. The server isn't asked for others, which may not even fit in a request. */
export const canBeKey = (text: string): boolean => new TextEncoder().encode(text).length <= MAX_KEY_BYTES;

/** The filter of the locks, if it may be the key of one that isn't listed. */
export function keyToLookUp({ view, filter }: Route): string | undefined {
  if (view !== 'locks') return undefined;
  const wanted = filter.trim().toWellFormed();
  return wanted !== '' && canBeKey(wanted) ? wanted : undefined;
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // The address was typed by hand.
    return text;
  }
}
