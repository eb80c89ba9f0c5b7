// ioredis connects to localhost if it finds no address. If each machine has a Redis of its own, each node then locks
// alone. Nodes may be running like that already, so each message first says how to keep the locks where they are.
import type { RedisOptions } from 'ioredis';
import { flagFromText, numberFromText } from '../../../shared/env-values.js';
import { isObject } from '../../../shared/type-guards.js';

/**
 * Receives a warning about a likely mistake in a connection that may still work.
 * @param isFault whether the mistake would put the locks on another server or database than the user meant.
 */
export type Warn = (what: string, isFault?: boolean) => void;

/** What other clients call the address. */
export const FOREIGN_ADDRESSES = ['hostname', 'uri', 'socket'];

/** If one of these is written and none has a value, an environment variable is missing. */
const ADDRESSES = ['host', 'url', 'cluster', 'sentinels', 'path', ...FOREIGN_ADDRESSES];

/** The options of caches and of Nest's transport that hold no address. Beside a `port`, they're shared on purpose. */
const SHARED_OPTIONS = ['store', 'namespace', 'serializer', 'deserializer'];

/** The message for a connection that would lead to localhost, with how to `keep` the locks there and how to `move` them. */
export function localhostMessage(
  what: string,
  keep = `set "host" to 'localhost'`,
  move = 'set the address or its environment variable',
): string {
  return (
    `${what}, which would mean localhost. To keep the locks there, ${keep}. To move them, ${move}, and stop all nodes ` +
    "for that change: nodes on different servers don't exclude each other."
  );
}

/** Warns if options without an address show that one was meant. `known` has the names of ioredis's options. */
export function warnIfAddressLost(options: RedisOptions, known: readonly string[], warn: Warn): void {
  const unset = ADDRESSES.find((name) => name in options && (Reflect.get(options, name) ?? '') === '');
  if (unset) return warn(localhostMessage(`"${unset}" is empty`), true);
  const unknown = Object.entries(options).filter(([name, value]) => value && !known.includes(name));
  const suspect = unknown.find(
    ([name, value]) => mayHoldAddress(value) && !(options.port && SHARED_OPTIONS.includes(name)),
  );
  const [ignored] = suspect ?? unknown[0] ?? [];
  if (ignored) warn(localhostMessage(`"host" is missing, and ioredis reads no address from "${ignored}"`), !!suspect);
}

/** A number or a flag, also as a string, can't be the address. It may belong to another client that shares the options. */
function mayHoldAddress(value: unknown): boolean {
  return isObject(value) || typeof flagFromText(numberFromText(value)) === 'string';
}

/** One seed with an address finds the other Sentinels or Cluster nodes, so an unset seed beside it is only doubtful. */
export function warnForSeeds(seeds: readonly unknown[], warn: Warn): Warn {
  const hosts = seeds.map((seed) => (isObject(seed) ? seed['host'] : seed));
  return hosts.some((host) => typeof host === 'string' && host.trim()) ? (what) => warn(what) : warn;
}
