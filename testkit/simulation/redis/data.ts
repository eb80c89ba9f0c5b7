import { isRefusal, optionsOf, refuse, refuseAny } from './refusals.ts';

type Hash = Map<string, string>;

/** By score, then by member. */
type SortedSet = { member: string; score: number }[];

interface Entry {
  value: string | Hash | SortedSet;
  expiresAt: number;
}

/** The server's pub/sub interface. */
interface Messages {
  publish: (channel: string, message: string) => number;
  listeners: (channel: string) => number;
}

/**
 * The data of a Redis server, with the commands that the library's scripts use. The commands take and return Lua
 * values: lists begin at 1, and false stands for nil. Each throws on options that it doesn't implement.
 * `test/campaigns/simulation/redis.full.serial.spec.ts` compares the commands with real Redis.
 */
export class RedisData {
  /** The server's clock in ms, which stands still while a script runs. */
  nowMs = 0;
  nowUs = 0;
  entries = new Map<string, Entry>();
  messages: Messages;

  constructor(messages: Messages) {
    this.messages = messages;
  }

  /** Copies the data for a replica. */
  clone(messages: Messages) {
    const copy = new RedisData(messages);
    for (const [key, { value, expiresAt }] of this.entries) {
      const own =
        typeof value === 'string' ? value : value instanceof Map ? new Map(value) : value.map((each) => ({ ...each }));
      copy.entries.set(key, { value: own, expiresAt });
    }
    return copy;
  }

  /** The names of all keys that haven't expired. */
  keys() {
    return [...this.entries.keys()].filter((key) => this.#find(key));
  }

  /** Runs a command as `redis.pcall` does. */
  pcall(call: () => unknown) {
    try {
      return call();
    } catch (error) {
      if (isRefusal(error)) throw error;
      return { err: error instanceof Error ? error.message : String(error) };
    }
  }

  PUBLISH(channel: string, message: string, ...rest: unknown[]) {
    refuseAny('PUBLISH', rest);
    return this.messages.publish(channel, message);
  }

  PUBSUB(subcommand: string, ...channels: string[]) {
    if (subcommand.toUpperCase() !== 'NUMSUB') refuse('PUBSUB', subcommand);
    return [0, ...channels.flatMap((channel) => [channel, this.messages.listeners(channel)])];
  }

  TIME(...rest: unknown[]) {
    refuseAny('TIME', rest);
    return [0, String(Math.floor(this.nowUs / 1e6)), String(Math.floor(this.nowUs % 1e6))];
  }

  INFO(...sections: unknown[]) {
    optionsOf('INFO', sections, { SERVER: 0 });
    return 'run_id:simulated';
  }

  EXISTS(...keys: string[]) {
    let count = 0;
    for (const key of keys) if (this.#find(key)) count++;
    return count;
  }

  DEL(...keys: string[]) {
    let count = 0;
    for (const key of keys) if (this.#find(key) && this.entries.delete(key)) count++;
    return count;
  }

  PTTL(key: string, ...rest: unknown[]) {
    refuseAny('PTTL', rest);
    const entry = this.#find(key);
    if (!entry) return -2;
    return entry.expiresAt === Infinity ? -1 : entry.expiresAt - this.nowMs;
  }

  PEXPIRE(key: string, ms: number | string, ...rest: unknown[]) {
    refuseAny('PEXPIRE', rest);
    const entry = this.#find(key);
    if (!entry) return 0;
    if (!Number.isInteger(Number(ms))) throw new Error('ERR value is not an integer or out of range');
    entry.expiresAt = this.nowMs + Number(ms);
    if (Number(ms) <= 0) this.entries.delete(key);
    return 1;
  }

  GET(key: string, ...rest: unknown[]) {
    refuseAny('GET', rest);
    const value = this.#find(key)?.value;
    if (value === undefined) return false;
    return typeof value === 'string' ? value : wrongType();
  }

  SET(key: string, value: unknown, ...words: unknown[]) {
    const { PX, KEEPTTL, GET, XX } = optionsOf('SET', words, { PX: 1, KEEPTTL: 0, GET: 0, XX: 0 });
    if (PX && KEEPTTL) throw new Error('ERR syntax error');
    const before = this.#find(key);
    const previous = GET && this.GET(key);
    if (XX && !before) return false;
    const kept = KEEPTTL && before ? before.expiresAt : Infinity;
    this.entries.set(key, { value: textOf(value), expiresAt: PX ? this.nowMs + Number(PX[0]) : kept });
    return previous ?? { ok: 'OK' };
  }

  /** @param fields each followed by its value */
  HSET(key: string, ...fields: unknown[]) {
    const hash = this.#hash(key) ?? this.#create(key, new Map() as Hash);
    const { size } = hash;
    for (let index = 0; index < fields.length; index += 2) hash.set(textOf(fields[index]), textOf(fields[index + 1]));
    return hash.size - size;
  }

  HGET(key: string, field: string, ...rest: unknown[]) {
    refuseAny('HGET', rest);
    return this.#hash(key)?.get(field) ?? false;
  }

  HMGET(key: string, ...fields: string[]) {
    const hash = this.#hash(key);
    return [0, ...fields.map((field) => hash?.get(field) ?? false)];
  }

  HKEYS(key: string, ...rest: unknown[]) {
    refuseAny('HKEYS', rest);
    return [0, ...(this.#hash(key)?.keys() ?? [])];
  }

  HDEL(key: string, ...fields: string[]) {
    const hash = this.#hash(key);
    let count = 0;
    for (const field of fields) if (hash?.delete(field)) count++;
    if (hash?.size === 0) this.entries.delete(key);
    return count;
  }

  ZADD(key: string, ...args: unknown[]) {
    const condition = /^[NX]X$/i.test(String(args[0])) ? String(args.shift()).toUpperCase() : undefined;
    if (args.length !== 2) refuse('ZADD', ...args);
    const [score, member] = [scoreOf('ZADD', args[0]), textOf(args[1])];
    const at = this.#sorted(key)?.findIndex((each) => each.member === member) ?? -1;
    if (condition === (at < 0 ? 'XX' : 'NX')) return 0;
    const set = this.#sorted(key) ?? this.#create(key, [] as SortedSet);
    if (at >= 0) set.splice(at, 1);
    const own = { member, score };
    const after = set.findIndex(
      (each) => each.score > own.score || (each.score === own.score && each.member > own.member),
    );
    set.splice(after < 0 ? set.length : after, 0, own);
    return at < 0 ? 1 : 0;
  }

  ZCARD(key: string, ...rest: unknown[]) {
    refuseAny('ZCARD', rest);
    return this.#sorted(key)?.length ?? 0;
  }

  ZSCORE(key: string, member: string, ...rest: unknown[]) {
    refuseAny('ZSCORE', rest);
    const found = this.#sorted(key)?.find((each) => each.member === member);
    return found ? String(found.score) : false;
  }

  ZREM(key: string, ...members: string[]) {
    const set = this.#sorted(key);
    let count = 0;
    for (const member of members) {
      const at = set?.findIndex((each) => each.member === member) ?? -1;
      if (at < 0) continue;
      set?.splice(at, 1);
      count++;
    }
    if (set?.length === 0) this.entries.delete(key);
    return count;
  }

  ZPOPMIN(key: string, ...rest: unknown[]) {
    refuseAny('ZPOPMIN', rest);
    const set = this.#sorted(key);
    const first = set?.shift();
    if (set?.length === 0) this.entries.delete(key);
    return first ? [0, first.member, String(first.score)] : [0];
  }

  ZRANGE(key: string, from: unknown, to: unknown, ...words: unknown[]) {
    const { BYSCORE, WITHSCORES, LIMIT } = optionsOf('ZRANGE', words, { BYSCORE: 0, WITHSCORES: 0, LIMIT: 2 });
    if (LIMIT && (!BYSCORE || LIMIT.some((each) => Number(each) < 0))) refuse('ZRANGE', ...words);
    const set = this.#sorted(key) ?? [];
    const [least, most] = [scoreOf('ZRANGE', from), scoreOf('ZRANGE', to)];
    const place = (index: number) => (index < 0 ? set.length + index : index);
    const [offset = 0, count = Infinity] = LIMIT?.map(Number) ?? [];
    const found = BYSCORE
      ? set.filter(({ score }) => score >= least && score <= most).slice(offset, offset + count)
      : set.slice(Math.max(0, place(least)), Math.max(0, place(most) + 1));
    return [0, ...found.flatMap(({ member, score }) => (WITHSCORES ? [member, String(score)] : [member]))];
  }

  #find(key: string) {
    const entry = this.entries.get(key);
    if (entry && entry.expiresAt < this.nowMs) this.entries.delete(key);
    else return entry;
    return undefined;
  }

  #create<Value extends string | Hash | SortedSet>(key: string, value: Value) {
    this.entries.set(key, { value, expiresAt: Infinity });
    return value;
  }

  #hash(key: string): Hash | undefined {
    const value = this.#find(key)?.value;
    return value === undefined || value instanceof Map ? value : wrongType();
  }

  #sorted(key: string): SortedSet | undefined {
    const value = this.#find(key)?.value;
    return value === undefined || Array.isArray(value) ? value : wrongType();
  }
}

/** @param value a string, or a number that Lua passes to a command */
function textOf(value: unknown) {
  return typeof value === 'string' ? value : String(value);
}

/** Parses a score. Throws on anything but a number, such as the exclusive bound `(1`. */
function scoreOf(command: string, word: unknown) {
  const score = typeof word === 'number' ? word : Number(String(word).replace(/inf$/, 'Infinity'));
  return Number.isNaN(score) ? refuse(command, word) : score;
}

function wrongType(): never {
  throw new Error('WRONGTYPE Operation against a key holding the wrong kind of value');
}
