/**
 * @typedef {Map<string, string>} Hash
 * @typedef {{ member: string, score: number }[]} SortedSet by score, then by member
 * @typedef {{ value: string | Hash | SortedSet, expiresAt: number }} Entry
 */

/**
 * Who passes messages on.
 *
 * @typedef {object} Messages
 * @property {(channel: string, message: string) => number} publish
 * @property {(channel: string) => number} listeners
 */

/**
 * The data of a Redis server, with the commands that the library's scripts use. They take and return what Lua does: lists
 * begin at 1, and false stands for nil. `test/campaigns/simulation/redis.spec.ts` compares them with a real server.
 */
export class RedisData {
  /** The server's clock in ms, which stands still while a script runs. */
  nowMs = 0;
  nowUs = 0;
  /** @type {Map<string, Entry>} */
  entries = new Map();

  /** @param {Messages} messages */
  constructor(messages) {
    this.messages = messages;
  }

  /** A copy, as a replica has it. @param {Messages} messages */
  clone(messages) {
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

  /** What `redis.pcall` does with a command. @param {() => unknown} call */
  pcall(call) {
    try {
      return call();
    } catch (error) {
      if (error instanceof TypeError) throw error;
      return { err: error instanceof Error ? error.message : String(error) };
    }
  }

  /** @param {string} channel @param {string} message */
  PUBLISH(channel, message) {
    return this.messages.publish(channel, message);
  }

  /** @param {string} _ always NUMSUB @param {string} channel */
  PUBSUB(_, channel) {
    return [0, channel, this.messages.listeners(channel)];
  }

  TIME() {
    return [0, String(Math.floor(this.nowUs / 1e6)), String(Math.floor(this.nowUs % 1e6))];
  }

  INFO() {
    return 'run_id:simulated';
  }

  /** @param {string[]} keys */
  EXISTS(...keys) {
    let count = 0;
    for (const key of keys) if (this.#find(key)) count++;
    return count;
  }

  /** @param {string[]} keys */
  DEL(...keys) {
    let count = 0;
    for (const key of keys) if (this.#find(key) && this.entries.delete(key)) count++;
    return count;
  }

  /** @param {string} key */
  PTTL(key) {
    const entry = this.#find(key);
    if (!entry) return -2;
    return entry.expiresAt === Infinity ? -1 : entry.expiresAt - this.nowMs;
  }

  /** @param {string} key @param {number | string} ms */
  PEXPIRE(key, ms) {
    const entry = this.#find(key);
    if (!entry) return 0;
    if (!Number.isInteger(Number(ms))) throw new Error('ERR value is not an integer or out of range');
    entry.expiresAt = this.nowMs + Number(ms);
    if (Number(ms) <= 0) this.entries.delete(key);
    return 1;
  }

  /** @param {string} key */
  GET(key) {
    const value = this.#find(key)?.value;
    if (value === undefined) return false;
    return typeof value === 'string' ? value : wrongType();
  }

  /** @param {string} key @param {unknown} value @param {unknown[]} options */
  SET(key, value, ...options) {
    const before = this.#find(key);
    const px = options.indexOf('PX');
    const kept = options.includes('KEEPTTL') && before ? before.expiresAt : Infinity;
    const expiresAt = px < 0 ? kept : this.nowMs + Number(options[px + 1]);
    if (before && options.includes('GET') && typeof before.value !== 'string') return wrongType();
    this.entries.set(key, { value: textOf(value), expiresAt });
    if (options.includes('GET')) return /** @type {string | undefined} */ (before?.value) ?? false;
    return { ok: 'OK' };
  }

  /** @param {string} key @param {unknown[]} fields each followed by its value */
  HSET(key, ...fields) {
    const hash = this.#hash(key) ?? this.#create(key, /** @type {Hash} */ (new Map()));
    const { size } = hash;
    for (let index = 0; index < fields.length; index += 2) hash.set(textOf(fields[index]), textOf(fields[index + 1]));
    return hash.size - size;
  }

  /** @param {string} key @param {string} field */
  HGET(key, field) {
    return this.#hash(key)?.get(field) ?? false;
  }

  /** @param {string} key @param {string[]} fields */
  HMGET(key, ...fields) {
    const hash = this.#hash(key);
    return [0, ...fields.map((field) => hash?.get(field) ?? false)];
  }

  /** @param {string} key */
  HKEYS(key) {
    return [0, ...(this.#hash(key)?.keys() ?? [])];
  }

  /** @param {string} key @param {string[]} fields */
  HDEL(key, ...fields) {
    const hash = this.#hash(key);
    let count = 0;
    for (const field of fields) if (hash?.delete(field)) count++;
    if (hash?.size === 0) this.entries.delete(key);
    return count;
  }

  /** @param {string} key @param {unknown[]} args */
  ZADD(key, ...args) {
    const onlyNew = args[0] === 'NX';
    const [score, member] = onlyNew ? args.slice(1) : args;
    const set = this.#sorted(key) ?? this.#create(key, /** @type {SortedSet} */ ([]));
    const at = set.findIndex((each) => each.member === member);
    if (at >= 0 && onlyNew) return 0;
    if (at >= 0) set.splice(at, 1);
    const own = { member: textOf(member), score: Number(score) };
    const after = set.findIndex(
      (each) => each.score > own.score || (each.score === own.score && each.member > own.member),
    );
    set.splice(after < 0 ? set.length : after, 0, own);
    return at < 0 ? 1 : 0;
  }

  /** @param {string} key */
  ZCARD(key) {
    return this.#sorted(key)?.length ?? 0;
  }

  /** @param {string} key @param {string} member */
  ZSCORE(key, member) {
    const found = this.#sorted(key)?.find((each) => each.member === member);
    return found ? String(found.score) : false;
  }

  /** @param {string} key @param {string[]} members */
  ZREM(key, ...members) {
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

  /** @param {string} key */
  ZPOPMIN(key) {
    const set = this.#sorted(key);
    const first = set?.shift();
    if (set?.length === 0) this.entries.delete(key);
    return first ? [0, first.member, String(first.score)] : [0];
  }

  /** @param {string} key @param {unknown} from @param {unknown} to @param {string[]} options */
  ZRANGE(key, from, to, ...options) {
    const set = this.#sorted(key) ?? [];
    const place = (/** @type {unknown} */ index) => (Number(index) < 0 ? set.length + Number(index) : Number(index));
    const least = from === '-inf' ? -Infinity : Number(from);
    const found = options.includes('BYSCORE')
      ? set.filter(({ score }) => score >= least && score <= Number(to))
      : set.slice(Math.max(0, place(from)), place(to) + 1);
    const withScores = options.includes('WITHSCORES');
    return [0, ...found.flatMap(({ member, score }) => (withScores ? [member, String(score)] : [member]))];
  }

  /** @param {string} key */
  #find(key) {
    const entry = this.entries.get(key);
    if (entry && entry.expiresAt < this.nowMs) this.entries.delete(key);
    else return entry;
    return undefined;
  }

  /** @template {string | Hash | SortedSet} Value @param {string} key @param {Value} value */
  #create(key, value) {
    this.entries.set(key, { value, expiresAt: Infinity });
    return value;
  }

  /** @param {string} key @returns {Hash | undefined} */
  #hash(key) {
    const value = this.#find(key)?.value;
    return value === undefined || value instanceof Map ? value : wrongType();
  }

  /** @param {string} key @returns {SortedSet | undefined} */
  #sorted(key) {
    const value = this.#find(key)?.value;
    return value === undefined || Array.isArray(value) ? value : wrongType();
  }
}

/** @param {unknown} value a text, or a number that Lua passes to a command */
function textOf(value) {
  return typeof value === 'string' ? value : String(value);
}

/** @returns {never} */
function wrongType() {
  throw new Error('WRONGTYPE Operation against a key holding the wrong kind of value');
}
