/** The first non-empty `{…}` of a key: the part that Redis Cluster hashes. */
const HASH_TAG = /\{([^{}]+)\}/;

/** Matches `{tag}<key>}`, and captures the key. */
const WITH_OWN_TAG = /^\{[^}]*\}(.+)\}$/s;

const SPECIAL = /[\\{}]/;

/**
 * The name of a lock in Redis: `<prefix>:{<key>}`. A key with a `{tag}` of its own is hashed by that:
 * `<prefix>:{tag}<key>}`. Every other brace is escaped with a backslash, so that all names of one lock share a slot,
 * whatever the key is, and no two keys or prefixes share a name.
 *
 * - `order:7` becomes `lock:{order:7}`.
 * - `{shop}:7` becomes `lock:{shop}\(shop\):7}`. The last brace has no partner. It marks the end of the key, so that
 *   the lock of `{shop}:7:queue` isn't the queue of `{shop}:7`.
 */
export function physicalKey(prefix: string, key: string): string {
  if (!SPECIAL.test(key)) return `${prefix}:{${key}}`;
  const tag = HASH_TAG.exec(key)?.[0];
  return `${prefix}:${tag ?? '{'}${escape(key)}}`;
}

/** Extracts the user's key from the name of its lock. */
export function keyOf(prefix: string, name: string): string {
  const inBraces = name.slice(prefix.length + 1);
  const key = WITH_OWN_TAG.exec(inBraces)?.[1] ?? inBraces.slice(1, -1);
  return key.replace(/\\(.)/gs, (_, char: string) => ({ '(': '{', ')': '}' })[char] ?? char);
}

/** The suffixes of a lock's Redis keys, by the names that scripts use for them. */
const SUFFIXES = {
  lock: '',
  /** The waiting members. */
  queue: ':queue',
  /** The share that each holder of a lock with shares has, and that each waiter wants. */
  members: ':members',
  /** The highest fencing token presented for a name. */
  highest: ':highest',
  /** The stored result of an idempotent call under the lock. */
  answer: ':answer',
  /** The holder's trace context, for the spans of waiting callers. */
  trace: ':trace',
} as const;

export function partOf(lock: string, part: keyof typeof SUFFIXES): string {
  return lock + SUFFIXES[part];
}

/** The names of a script's KEYS. All of them belong to the lock, except the counter of the fencing tokens. */
export function toScriptKeys(keys: readonly string[], lock: string, fence = ''): [lock: string, ...others: string[]] {
  return keys.map((key) => (key === 'fence' ? fence : partOf(lock, key as keyof typeof SUFFIXES))) as [string];
}

/** The prefix of every inbox channel. The instance follows it. */
export function inboxPrefix(prefix: string): string {
  return `${prefix}:inbox:`;
}

export function tokenCounterKey(prefix: string): string {
  return `${prefix}:fence`;
}

/** A key that never exists. In a Cluster, its tag selects the slot. */
export function scratchKey(prefix: string, slotTag?: string): string {
  return slotTag === undefined ? `${prefix}:ping` : `${prefix}:ping:{${slotTag}}`;
}

/** Escapes the braces of a key. */
export function escape(text: string): string {
  return text.replace(/[\\{}]/g, (char) => ({ '\\': '\\\\', '{': '\\(' })[char] ?? '\\)');
}
