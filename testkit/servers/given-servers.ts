// The servers that REDIS_URL and DATABASE_URL name. They may hold someone's data.
import { Redis } from 'ioredis';
import { createConnection } from 'mysql2/promise';
import { addressOf, givenDatabaseUrl } from './given-urls.mjs';

const TIMEOUT_MS = 5_000;

/** A given server can't be used. This isn't a bug, so only the message is printed. */
export class GivenServerError extends Error {}

/**
 * Names the given servers, and checks that they allow what the demo and the tests do.
 *
 * @param {object} options
 * @param {(line: string) => void} options.tell
 * @param {(serverUrl: string) => Promise<void>} options.tryDatabase creates a database as the command will
 * @returns {Promise<{ redisUrl?: string, databaseUrl?: string }>} a URL is missing if a private server is needed
 * @throws {GivenServerError}
 */
export async function checkGivenServers({ tell, tryDatabase }) {
  const [redisUrl, databaseUrl] = [process.env.REDIS_URL || undefined, givenDatabaseUrl()];
  if (redisUrl) await check('REDIS_URL', redisUrl, tryRedis, tell);
  if (databaseUrl) await check('DATABASE_URL', databaseUrl, tryDatabase, tell);
  else if (process.env.DATABASE_URL) tell("DATABASE_URL isn't a mysql:// URL, so a private server is used instead.");
  return { redisUrl, databaseUrl };
}

/**
 * @param {string} variable
 * @param {string} url
 * @param {(url: string) => Promise<void>} attempt
 * @param {(line: string) => void} tell
 */
async function check(variable, url, attempt, tell) {
  try {
    tell(`Using the server at ${addressOf(url)}, from ${variable}.`);
    await attempt(url);
  } catch (error) {
    throw explain(`Can't use ${variable}`, error, 'Correct it, or unset it to use a private server');
  }
}

/** @param {string} problem @param {unknown} error of a driver @param {string} remedy */
export function explain(problem, error, remedy) {
  // Without a cause, because a driver's error may hold the password.
  const { message, code } = /** @type {NodeJS.ErrnoException} */ (error);
  return new GivenServerError(`${problem}: ${(message || String(code)).replace(/\.$/, '')}. ${remedy}.`);
}

/** @param {string} url */
async function tryRedis(url) {
  if (!/^(rediss?:|\/)/.test(url)) throw new Error("it doesn't start with redis:// or rediss://");
  await withRedis(url, (redis) => redis.ping());
}

/**
 * Deletes the keys that contain `name`. It may be anywhere in a key, because a fence's key begins with a brace.
 *
 * @param {string} redisUrl
 * @param {string} name unique to this run
 */
export async function deleteKeys(redisUrl, name) {
  await withRedis(redisUrl, async (redis) => {
    for await (const keys of redis.scanBufferStream({ match: `*${name}*`, count: 1_000 })) {
      if (keys.length > 0) await redis.unlink(keys);
    }
  });
}

/**
 * Drops the databases whose names start with `name`.
 *
 * @param {string} serverUrl
 * @param {string} name unique to this run
 */
export async function dropDatabases(serverUrl, name) {
  for (const { found } of await queryServer(
    serverUrl,
    'SELECT schema_name AS found FROM information_schema.schemata',
  )) {
    if (found.startsWith(name)) await queryServer(serverUrl, `DROP DATABASE ${found}`);
  }
}

/** @param {string} url @param {(redis: Redis) => Promise<unknown>} work */
async function withRedis(url, work) {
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

/**
 * Runs a statement without opening the database that the URL names.
 *
 * @param {string} serverUrl
 * @param {string} sql
 * @returns {Promise<import('mysql2').RowDataPacket[]>}
 */
export async function queryServer(serverUrl, sql) {
  const uri = Object.assign(new URL(serverUrl), { pathname: '/' }).href;
  const connection = await createConnection({ uri, connectTimeout: TIMEOUT_MS });
  try {
    return /** @type {import('mysql2').RowDataPacket[]} */ ((await connection.query(sql))[0]);
  } finally {
    await connection.end();
  }
}
