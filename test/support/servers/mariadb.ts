import { randomBytes } from 'node:crypto';
import { queryServer } from '../../../testkit/servers/given-servers.ts';
import { findMariadb, startMariadb } from '../../../testkit/servers/index.ts';

export interface TestDatabase {
  readonly url: string;
  /** Deletes the database, and stops its server if that was started for it. */
  stop(): Promise<void>;
}

/**
 * An empty database on the given server, or on that of `DATABASE_URL`, or else on a private one. The server may be
 * someone's own, so a test that changes anything outside this database must call `startMariadb` instead.
 */
export async function emptyDatabase(serverUrl = process.env.DATABASE_URL): Promise<TestDatabase> {
  if (!serverUrl) return startMariadb();
  const name = `redis_lock_test_${randomBytes(6).toString('hex')}`;
  await queryServer(serverUrl, `CREATE DATABASE ${name}`);
  return {
    url: Object.assign(new URL(serverUrl), { pathname: `/${name}` }).href,
    stop: async () => void (await queryServer(serverUrl, `DROP DATABASE ${name}`)),
  };
}

/** Whether {@link emptyDatabase} uses MariaDB, not MySQL. */
export async function isMariadb(): Promise<boolean> {
  if (!process.env.DATABASE_URL) return findMariadb()?.installDb !== undefined;
  const [row] = await queryServer(process.env.DATABASE_URL, 'SELECT VERSION() AS version');
  return String(row?.['version']).includes('MariaDB');
}
