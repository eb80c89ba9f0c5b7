// The servers that REDIS_URL and DATABASE_URL name. They may hold someone's data.
import { Redis } from 'ioredis';
import type { RowDataPacket } from 'mysql2';
import { createConnection } from 'mysql2/promise';
import { addressOf, givenDatabaseUrl } from './given-urls.mjs';

const TIMEOUT_MS = 5_000;

/** A given server can't be used. This isn't a bug, so only the message is printed. */
export class GivenServerError extends Error {}

/**
 * Names the given servers, and checks that they allow what the demo and the tests do.
 *
 * @returns a URL is missing if a private server is needed
 * @throws {GivenServerError}
 */
export async function checkGivenServers({
  tell,
  tryDatabase,
}: {
  tell: (line: string) => void;
  /** Creates a database as the command will. */
  tryDatabase: (serverUrl: string) => Promise<void>;
}): Promise<{ redisUrl?: string; databaseUrl?: string }> {
  const [redisUrl, databaseUrl] = [process.env.REDIS_URL || undefined, givenDatabaseUrl()];
  if (redisUrl) await check('REDIS_URL', redisUrl, tryRedis, tell);
  if (databaseUrl) await check('DATABASE_URL', databaseUrl, tryDatabase, tell);
  else if (process.env.DATABASE_URL) tell("DATABASE_URL isn't a mysql:// URL, so a private server is used instead.");
  return { redisUrl, databaseUrl };
}

async function check(
  variable: string,
  url: string,
  attempt: (url: string) => Promise<void>,
  tell: (line: string) => void,
) {
  try {
    tell(`Using the server at ${addressOf(url)}, from ${variable}.`);
    await attempt(url);
  } catch (error) {
    throw explain(`Can't use ${variable}`, error, 'Correct it, or unset it to use a private server');
  }
}

/** @param error of a driver */
export function explain(problem: string, error: unknown, remedy: string) {
  // Without a cause, because a driver's error may hold the password.
  const { message, code } = error as NodeJS.ErrnoException;
  return new GivenServerError(`${problem}: ${(message || String(code)).replace(/\.$/, '')}. ${remedy}.`);
}

async function tryRedis(url: string) {
  if (!/^(rediss?:|\/)/.test(url)) throw new Error("it doesn't start with redis:// or rediss://");
  await withRedis(url, (redis) => redis.ping());
}

/**
 * Deletes the keys that contain `name`. It may be anywhere in a key, because a fence's key begins with a brace.
 *
 * @param name unique to this run
 */
export async function deleteKeys(redisUrl: string, name: string) {
  await withRedis(redisUrl, async (redis) => {
    for await (const keys of redis.scanBufferStream({ match: `*${name}*`, count: 1_000 })) {
      if (keys.length > 0) await redis.unlink(keys);
    }
  });
}

/**
 * Drops the databases whose names start with `name`.
 *
 * @param name unique to this run
 */
export async function dropDatabases(serverUrl: string, name: string) {
  for (const { found } of await queryServer(
    serverUrl,
    'SELECT schema_name AS found FROM information_schema.schemata',
  )) {
    if (found.startsWith(name)) await queryServer(serverUrl, `DROP DATABASE ${found}`);
  }
}

async function withRedis(url: string, work: (redis: Redis) => Promise<unknown>) {
  const limits = { connectTimeout: TIMEOUT_MS, commandTimeout: TIMEOUT_MS, disconnectTimeout: 50 };
  const redis = new Redis(url, { ...limits, retryStrategy: null });
  try {
    // Only this event has the reason. After a refused SELECT, ioredis would even go on in database 0.
    await new Promise((resolve, reject) => {
      redis.on('error', reject).on('ready', resolve);
      redis.on('end', () => reject(new Error('the server closed the connection')));
    });
    await work(redis);
  } finally {
    redis.disconnect();
  }
}

/** Runs a statement without opening the database that the URL names. */
export async function queryServer(serverUrl: string, sql: string): Promise<RowDataPacket[]> {
  const uri = Object.assign(new URL(serverUrl), { pathname: '/' }).href;
  const connection = await createConnection({ uri, connectTimeout: TIMEOUT_MS });
  try {
    return (await connection.query(sql))[0] as RowDataPacket[];
  } finally {
    await connection.end();
  }
}
