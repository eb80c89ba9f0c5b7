import { HOLDS_FIELD, COOLDOWN_FIELD, UNTIL_FIELD } from '../../../store/layout.js';
import { lookScript, type KeyContents, type KeyType } from '../../../store/redis/scripts/key-contents.js';
import { HOLD_PATTERN } from '../../../store/redis/scripts/fragments/names.js';
import type { Server } from '../server.js';

/** What is stored under the prefix of the locks. */
export interface KeyScan {
  /** The number of keys that were looked at. */
  readonly scanned: number;
  readonly isComplete: boolean;
  readonly queues: readonly string[];
  /** Keys that this library didn't write. */
  readonly foreign: readonly string[];
  /** Locks that never expire. */
  readonly endless: readonly string[];
}

/** A survey ends after so many keys, or so many ms: a shared Redis may have millions of others. */
const MAX_KEYS = 10_000;
const MAX_SCAN_MS = 3_000;
const SCAN_COUNT = 500;

/** What follows the prefix: a counter, a lock and its parts, or the same of a longer prefix. */
const OWN_KEY =
  /^(?:[\w.:-]+:)?(?:(?<fence>fence)(?::\{\w+\})?|\{.*\}(?:.*\})?(?::(?<part>queue|members|highest|answer|trace))?)$/s;

/** What each part of a lock is stored as. */
const KINDS: Readonly<Record<string, KeyType>> = {
  queue: 'zset',
  members: 'hash',
  highest: 'string',
  answer: 'string',
  trace: 'string',
  fence: 'string',
};

/** The pattern of a hold in Lua, as JavaScript writes it. */
const HOLD = new RegExp(HOLD_PATTERN.replaceAll('%w', '[A-Za-z0-9]').replaceAll('%d', '\\d'), 's');

/** Fields that a lock has besides its holds. After `minHold`, the first may be the only one. */
const MARKER_FIELDS: readonly string[] = [COOLDOWN_FIELD, UNTIL_FIELD, HOLDS_FIELD];

const scans = new WeakMap<Server, Promise<KeyScan>>();

/** Looks at the keys of a server once, however many checks want to know. */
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
  // It has gone in the meantime.
  if (kind === '') return;
  const part = ours.groups?.['part'] ?? ours.groups?.['fence'];
  if (part !== undefined) {
    if (kind !== KINDS[part]) found.foreign.push(name);
    else if (part === 'queue') found.queues.push(name);
    return;
  }
  // A number is a fencing token under other names, but never a lock.
  const isLock =
    (kind === 'hash' || kind === 'zset') && (isOurs === 1 || HOLD.test(field) || MARKER_FIELDS.includes(field));
  if (!isLock) found.foreign.push(name);
  else if (ttl === -1) found.endless.push(name);
}
