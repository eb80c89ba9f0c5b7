import { types } from 'node:util';
import type { ClusterOptions, RedisOptions } from 'ioredis';
import type { Notices } from '../../../shared/warnings.js';
import { Login, type Secret } from './login.js';
import { isClient, isCluster, type RedisConnectionSource } from '../ioredis/open-connection.js';

/** What the option `credentials` returns. */
export interface RedisCredentials {
  /**
   * The user to log in as.
   * @default the user of the connection
   */
  readonly username?: string | undefined;
  /** The password or token. */
  readonly password: string;
  /**
   * When the password expires, as a date or in ms since 1970. An open connection asks for new credentials once a third
   * of the time until then has passed.
   * @default the expiry is unknown, and open connections ask for new credentials once a minute
   */
  readonly expiresAt?: Date | number | undefined;
}

/**
 * A function that returns the current credentials for a Redis server. With Redlock, `server.node` is that server's
 * index in the option `nodes`. With the option `connection`, it's always 0.
 */
export type RedisCredentialsProvider = (server: {
  readonly node: number;
}) => RedisCredentials | PromiseLike<RedisCredentials>;

/** A smaller `expiresAt` is in seconds, or is a duration: as ms, it would be before 1974. */
const EARLIEST_MS = 1e11;

/** Creates a login for each source, or undefined for a source whose password can't change. */
export function createLogins(
  sources: readonly RedisConnectionSource[],
  credentials: RedisCredentialsProvider | undefined,
  warnings: Notices,
): (Login | undefined)[] {
  return sources.map((source, node) => {
    const getSecret = credentials
      ? async (): Promise<Secret> => callProvider(credentials, node)
      : trackPassword(source);
    return getSecret && new Login(getSecret, warnings);
  });
}

async function callProvider(credentials: RedisCredentialsProvider, node: number): Promise<Secret> {
  const given = await withRedactedErrors('the "credentials" function', async () => {
    // These may be getters, which can throw too.
    const { username, password, expiresAt } = Object(await credentials({ node })) as RedisCredentials;
    return { username, password, expiresAt };
  });
  return validateCredentials(given);
}

/** Passes on only the name and code of an error. Its message may quote a secret, as that of `JSON.parse` does. */
async function withRedactedErrors<T>(label: string, read: () => T | Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    const { name = 'an error', code } = Object(error) as { name?: string; code?: unknown };
    const kind = typeof code === 'string' ? `${name} ${code}` : name;
    throw new Error(`${label} threw ${kind}; catch it there to see the details`);
  }
}

function validateCredentials({ username, password, expiresAt: end }: RedisCredentials): Secret {
  if (typeof password !== 'string' || password === '' || typeof (username ?? '') !== 'string') {
    throw new Error('the "credentials" function must return { password } or { username, password }, as strings');
  }
  const expiresAt = types.isDate(end) ? end.getTime() : (end ?? undefined);
  if (expiresAt !== undefined && !(typeof expiresAt === 'number' && expiresAt > EARLIEST_MS)) {
    throw new Error('the "credentials" function must return "expiresAt" as a Date, or in milliseconds since 1970');
  }
  return { username, password, expiresAt };
}

/**
 * Tracks the password of the user's client, or a getter among plain options. Returns no secret until it first changes.
 */
function trackPassword(source: RedisConnectionSource): (() => Promise<Secret | undefined>) | undefined {
  if (typeof source !== 'object' || source === null) return undefined;
  const options = (): RedisOptions => {
    if (!isCluster(source)) return isClient(source) ? source.options : source;
    const { redisOptions }: ClusterOptions = source.options ?? {};
    return redisOptions ?? {};
  };
  const hasGetter =
    'password' in options() && !('value' in (Object.getOwnPropertyDescriptor(options(), 'password') ?? {}));
  if (!('duplicate' in source) && !hasGetter) return undefined;
  const read = (): RedisOptions => {
    const { username, password } = options();
    return { username, password };
  };
  // Compare with a copy of the options, as the connection gets one: a getter that a copy loses must count as a change.
  const first = { ...options() };
  let hasChanged = false;
  return async () => {
    const { username, password } = await withRedactedErrors('the getter of the password', read);
    hasChanged ||= username !== first.username || password !== first.password;
    return hasChanged && password ? { username, password } : undefined;
  };
}
