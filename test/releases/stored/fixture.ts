import { readFileSync, writeFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import type { Connection, RowDataPacket } from 'mysql2/promise';

/** A key of Redis. `values` are in the order of the command that writes them; `ttl` is in ms, or -1. */
export interface StoredKey {
  readonly key: string;
  readonly type: keyof typeof TYPES;
  readonly ttl: number;
  readonly values: string[];
}

/** The files `<commit>.json` and `<commit>.app.json`. */
export interface Fixture {
  /** When it was captured, in ms since 1970. */
  readonly at: number;
  readonly keys: StoredKey[];
}

export interface LibraryFixture extends Fixture {
  /** The keys on each server of a Redlock. */
  readonly redlock: StoredKey[][];
  /** What the callers were told: each key's fencing token, and the texts of `serialize()`. */
  readonly tokens: Record<string, number>;
  readonly serialized: Record<'joined' | 'handed', string>;
}

export interface AppFixture extends Fixture {
  /** The ids that the buyers were told. `reserved` is in Redis, and not yet in the database. */
  readonly orders: string[];
  readonly reserved?: string;
}

/** How to read each type, and the command that writes it. A stream has one JSON text per entry. */
const TYPES = {
  string: { write: 'SET', read: async (redis, key) => [(await redis.get(key))!] },
  hash: { write: 'HSET', read: async (redis, key) => Object.entries(await redis.hgetall(key)).flat() },
  list: { write: 'RPUSH', read: (redis, key) => redis.lrange(key, 0, -1) },
  set: { write: 'SADD', read: (redis, key) => redis.smembers(key) },
  zset: { write: 'ZADD', read: async (redis, key) => (await redis.zrevrange(key, 0, -1, 'WITHSCORES')).reverse() },
  stream: {
    write: 'XADD',
    read: async (redis, key) => (await redis.xrange(key, '-', '+')).map((entry) => JSON.stringify(entry.flat())),
  },
} satisfies Record<string, { write: string; read: (redis: Redis, key: string) => Promise<string[]> }>;

export async function dumpKeys(redis: Redis): Promise<StoredKey[]> {
  const dump = async (key: string): Promise<StoredKey> => {
    const type = (await redis.type(key)) as StoredKey['type'];
    return { key, type, ttl: await redis.pttl(key), values: await TYPES[type].read(redis, key) };
  };
  return Promise.all((await redis.keys('*')).sort().map(dump));
}

/** Replaces all that the server has. */
export async function loadKeys(redis: Redis, keys: StoredKey[]): Promise<void> {
  await redis.flushall();
  for (const { key, type, ttl, values } of keys) {
    const writes = type === 'stream' ? values.map((entry) => JSON.parse(entry) as string[]) : [values];
    for (const args of writes) await redis.call(TYPES[type].write, key, ...args);
    if (ttl >= 0) await redis.pexpire(key, ttl);
  }
}

/** The statements that create all tables and their rows. The connection needs `dateStrings`. */
export async function dumpTables(database: Connection): Promise<string> {
  const rows = async (sql: string): Promise<RowDataPacket[]> => (await database.query<RowDataPacket[]>(sql))[0];
  const statements: string[] = [];
  for (const table of (await rows('SHOW TABLES')).flatMap((row) => Object.values<string>(row))) {
    const [created] = await rows(`SHOW CREATE TABLE ${table}`);
    statements.push(created!['Create Table'] as string);
    const columns = await rows(`SHOW COLUMNS FROM ${table} WHERE Extra NOT LIKE '%VIRTUAL%'`);
    const names = columns.map(({ Field }) => database.escapeId(Field as string)).join();
    for (const row of await rows(`SELECT ${names} FROM ${table}`))
      statements.push(database.format('INSERT INTO ?? SET ?', [table, row]));
  }
  return statements.map((statement) => `${statement};\n`).join('');
}

type Extension = 'json' | 'app.json' | 'app.sql';

const fileOf = (commit: string, extension: Extension): URL =>
  new URL(`fixtures/${commit.slice(0, 7)}.${extension}`, import.meta.url);

export function readFixture(commit: string, extension: Extension): string {
  return readFileSync(fileOf(commit, extension), 'utf8');
}

/** Refuses to replace a file: what a commit stored never changes. JSON gets one line per key of Redis. */
export function writeFixture(commit: string, extension: Extension, content: string | Fixture): void {
  const text =
    typeof content === 'string'
      ? content
      : `${JSON.stringify(content, undefined, 2).replace(/\{\n( +)"key"[^]*?\n\1\]\n +\}/g, (key) => JSON.stringify(JSON.parse(key)))}\n`;
  writeFileSync(fileOf(commit, extension), text, { flag: 'wx' });
}
