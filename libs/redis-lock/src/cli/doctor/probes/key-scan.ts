import { HOLDS_FIELD, COOLDOWN_FIELD, UNTIL_FIELD } from '../../../store/layout.js';
import { lookScript, type KeyContents, type KeyType } from '../../../store/redis/scripts/key-contents.js';
import { HOLD_PATTERN } from '../../../store/redis/scripts/fragments/names.js';
import type { Server } from '../server.js';

/** What is stored under the prefix of the locks. */
export interface KeyScan {
  /** The number of keys that were scanned. */
  readonly scanned: number;
  readonly isComplete: boolean;
  readonly queues: readonly string[];
  /** Keys that this library didn't write. */
  readonly foreign: readonly string[];
  /** Locks that never expire. */
  readonly endless: readonly string[];
}

/** A scan stops after this many keys or ms, because a shared Redis may have millions of other keys. */
const MAX_KEYS = 10_000;
const MAX_SCAN_MS = 3_000;
const SCAN_COUNT = 500;

/**
 * Matches what follows the prefix in our keys: a counter, or a lock and its parts, also under a longer prefix. That
 * prefix is matched lazily, or a Cluster's counter `fence:{tag}` would be a lock under the prefix `fence`.
 */
const OWN_KEY =
  /^(?:[\w.:-]+?:)??(?:(?<fence>fence)(?::\{\w+\})?|\{.*\}(?:.*\})?(?::(?<part>queue|members|highest|answer|trace))?)$/s;

/** The Redis type of each part of a lock. */
const KINDS: Readonly<Record<string, KeyType>> = {
  queue: 'zset',
  members: 'hash',
  highest: 'string',
  answer: 'string',
  trace: 'string',
  fence: 'string',
};

/** The Lua pattern of a hold, translated to a JavaScript regular expression. */
const HOLD = new RegExp(HOLD_PATTERN.replaceAll('%w', '[A-Za-z0-9]').replaceAll('%d', '\\d'), 's');

/** The fields of a lock that aren't holds. During a cooldown, the first may be the only field. */
const MARKER_FIELDS: readonly string[] = [COOLDOWN_FIELD, UNTIL_FIELD, HOLDS_FIELD];

const scans = new WeakMap<Server, Promise<KeyScan>>();

/** Scans the keys of a server once, and shares the result among the checks. */
export function getKeyScan(server: Server, prefix: string): Promise<KeyScan> {
  const scan = scans.get(server) ?? scanKeys(server, prefix);
  scans.set(server, scan);
  return scan;
}

async function scanKeys(server: Server, prefix: string): Promise<KeyScan> {
  const found = { queues: [] as string[], foreign: [] as string[], endless: [] as string[] };
  const until = performance.now() + MAX_SCAN_MS;
  let [cursor, scanned] = ['0', 0];
  do {
    const reply = await server.call('SCAN', cursor, 'MATCH', `${prefix}:*`, 'COUNT', SCAN_COUNT);
    const [next, names] = reply as [string, string[]];
    cursor = next;
    scanned += names.length;
    await Promise.all(names.map(async (name) => classify(server, name, name.slice(prefix.length + 1), found)));
  } while (cursor !== '0' && scanned < MAX_KEYS && performance.now() < until);
  return { ...found, scanned, isComplete: cursor === '0' };
}

async function classify(
  server: Server,
  name: string,
  rest: string,
  found: { queues: string[]; foreign: string[]; endless: string[] },
): Promise<void> {
  const ours = OWN_KEY.exec(rest);
  if (!ours) return void found.foreign.push(name);
  const [[kind, field, ttl, isOurs] = ['', '', 0, 0] as KeyContents] = await server.run(lookScript, [name], []);
  // The key has expired or was deleted since the scan.
  if (kind === '') return;
  // `fence:{…}` can also be a lock under a longer prefix.
  const part = ours.groups?.['part'] ?? (kind === 'string' ? ours.groups?.['fence'] : undefined);
  if (part !== undefined) {
    if (kind !== KINDS[part]) found.foreign.push(name);
    else if (part === 'queue') found.queues.push(name);
    return;
  }
  // A number is valid under other names, as a fencing token, but is never a lock.
  const isLock =
    (kind === 'hash' || kind === 'zset') && (isOurs === 1 || HOLD.test(field) || MARKER_FIELDS.includes(field));
  if (!isLock) found.foreign.push(name);
  else if (ttl === -1) found.endless.push(name);
}
