import { time } from '../../../shared/time.js';
import { parseRedirection } from '../cluster/redirection.js';
import { tagOf } from '../cluster/hash-slots.js';
import { isCrossSlot, isRefusal } from '../errors/redis-errors.js';
import { inboxPrefix, scratchKey, tokenCounterKey } from '../physical-key.js';
import { HIGHEST_TOKEN } from '../scripts/fragments/tokens.js';

/** How a server differs from a single Redis in what it lets scripts do. */
export interface Capabilities {
  /** A script's keys must share a slot, so each slot has its own token counter. */
  readonly perSlot: boolean;
  /** All keys are known to be on one server, so one script may work on several locks. */
  readonly batches: boolean;
  /** A hash tag ends at the last `}` of a key, not at the first. */
  readonly greedyTags: boolean;
  /** Scripts can't publish to an inbox but clients can, so the client publishes for them. */
  readonly relays: boolean;
  /** The last token that was issued before the database was sharded, or 0. */
  readonly tokenFloor: number;
  /** The MOVED error of a server that was configured as a single Redis, but serves only some slots of a Cluster. */
  readonly redirects?: Error;
}

/** The server to probe. */
export interface ProbeTarget {
  /** The prefix of the locks, so that the same permissions apply. */
  readonly prefix: string;
  /** One of the server's slots, if it was configured as part of a Cluster. */
  readonly slot: number | undefined;
  /** Sends a command, and rejects with the server's error. */
  readonly call: (command: string, ...args: readonly (string | number)[]) => Promise<unknown>;
}

/** The capabilities to assume until a server has been probed. */
export function assumedCapabilities(inCluster: boolean): Capabilities {
  return { perSlot: inCluster, batches: false, greedyTags: false, relays: false, tokenFloor: 0 };
}

/** Reads its keys and publishes an empty message. Returns 1 if it could publish. */
const PROBE = `
for i = 1, #KEYS do redis.call('EXISTS', KEYS[i]) end
return type(redis.pcall('PUBLISH', ARGV[1], '')) == 'table' and 0 or 1
`;

/** Creates its keys with a short expiry. A server that accepts no writes creates none. */
const WRITE = "for i = 1, #KEYS do redis.pcall('SET', KEYS[i], '', 'PX', 10000) end";

/** Deletes its keys, and returns how many there were. */
const DELETE = `
local deleted = 0
for i = 1, #KEYS do if redis.pcall('DEL', KEYS[i]) == 1 then deleted = deleted + 1 end end
return deleted
`;

/** Hash tags whose slots are spread over the whole range. */
const TAGS = Array.from({ length: 16 }, (_, index) => index.toString(16));

/**
 * Finds out what a server lets scripts do, by trying it. Leaves nothing behind. A single Redis or a Cluster node takes
 * one round trip.
 * @throws the error that prevented a reply, such as a broken connection or a slot that is moving.
 */
export async function probeCapabilities({ prefix, slot, call }: ProbeTarget): Promise<Capabilities> {
  const tag = slot === undefined ? '0' : tagOf(slot);
  const key = scratchKey(prefix, tag);
  // Like most inboxes, this channel is in another slot than the key.
  const channel = `${inboxPrefix(prefix)}@{${tag === '1' ? '2' : '1'}}`;
  const run = (...keys: string[]): Promise<unknown> => call('eval', PROBE, keys.length, ...keys, channel);
  const relays = async (published: unknown): Promise<boolean> =>
    published === 0 && (await ignoringError(isRefusal, call('publish', channel, ''))) !== undefined;

  let tokenFloor = 0;
  if (slot === undefined) {
    const spread = TAGS.map((each) => scratchKey(prefix, each));
    const [published, ids] = await Promise.all([ignoringError(spansSlots, run(...spread)), serverIds(spread, call)]);
    if (published !== undefined) {
      // A proxy over independent servers routes a script by its first key and checks no others, so it would store most
      // locks of a batch on a server where other clients don't look for them.
      const batches = ids.has(undefined) ? await sharesData(spread, call) : ids.size === 1;
      return { ...assumedCapabilities(false), batches, relays: await relays(published) };
    }
    try {
      await Promise.all(spread.map((each) => call('exists', each)));
      tokenFloor = parseToken(await ignoringError(isUnreadable, call('get', tokenCounterKey(prefix))));
    } catch (error) {
      if (parseRedirection(error)?.kind !== 'MOVED') throw error;
      return { ...assumedCapabilities(false), redirects: error as Error };
    }
  }
  const published = await ignoringError(spansSlots, run(key, `${key}0}`, `${key}1}`));
  const greedyTags = published === undefined;
  return { perSlot: true, batches: false, greedyTags, tokenFloor, relays: await relays(published ?? (await run(key))) };
}

/**
 * The IDs of the servers that run scripts on these keys. Undefined stands for a server that hides its ID from scripts.
 */
async function serverIds(keys: readonly string[], call: ProbeTarget['call']): Promise<Set<string | undefined>> {
  const infos = keys.map((key) => call('eval', "return redis.call('INFO', 'server')", 1, key).catch(() => ''));
  return new Set((await Promise.all(infos)).map((info) => /^run_id:(\w+)/m.exec(String(info))?.[1]));
}

/** Whether the keys are on one server: one script writes them all, and a separate script for each key must find it. */
async function sharesData(spread: readonly string[], call: ProbeTarget['call']): Promise<boolean> {
  // Other clients may be probing too.
  const suffix = time.random().toString(36).slice(2);
  const keys = spread.map((key) => `${key}:${suffix}`);
  const run = (lua: string, ...on: string[]): Promise<unknown> =>
    ignoringError(isRefusal, call('eval', lua, on.length, ...on));
  await run(WRITE, ...keys);
  const deleted = await Promise.all(keys.map((key) => run(DELETE, key)));
  if (deleted.every((count) => count === 1)) return true;
  await run(DELETE, ...keys);
  return false;
}

/** Resolves to the reply, or to undefined after an expected error. */
async function ignoringError(isExpected: (error: unknown) => boolean, reply: Promise<unknown>): Promise<unknown> {
  return reply.catch((error: unknown) => {
    if (!isExpected(error)) throw error;
  });
}

/**
 * Whether a script failed because its keys are in several slots. Some proxies route a script by its first key, and
 * leave it to the shard to refuse the others.
 */
export function spansSlots(error: unknown): boolean {
  return isCrossSlot(error) || /attempted to access (a non local key|keys that do not hash)/.test(String(error));
}

function isUnreadable(error: unknown): boolean {
  return isRefusal(error) || /\bWRONGTYPE /.test(String(error));
}

function parseToken(counter: unknown): number {
  const token = Number(counter);
  return Number.isInteger(token) && token > 0 && token <= HIGHEST_TOKEN ? token : 0;
}
