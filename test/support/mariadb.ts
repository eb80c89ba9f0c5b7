import { randomBytes } from 'node:crypto';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { findMariadb, startMariadb } from '../../scripts/lib/servers.mjs';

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
    url: urlOf(serverUrl, name),
    stop: async () => void (await queryServer(serverUrl, `DROP DATABASE ${name}`)),
  };
}

/** Whether {@link emptyDatabase} uses MariaDB, not MySQL. */
export async function isMariadb(): Promise<boolean> {
  if (!process.env.DATABASE_URL) return findMariadb()?.installDb !== undefined;
  const [row] = await queryServer(process.env.DATABASE_URL, 'SELECT VERSION() AS version');
  return String(row?.['version']).includes('MariaDB');
}

function urlOf(serverUrl: string, database: string): string {
  return Object.assign(new URL(serverUrl), { pathname: `/${database}` }).href;
}

/** Runs a statement without opening the database that the URL names. */
async function queryServer(serverUrl: string, sql: string): Promise<RowDataPacket[]> {
  try {
    if (!/^(mysql|mariadb):/.test(serverUrl)) throw new Error("it doesn't start with mysql://");
    const connection = await createConnection(urlOf(serverUrl, ''));
    try {
      return (await connection.query<RowDataPacket[]>(sql))[0];
    } finally {
      await connection.end();
    }
  } catch (error) {
    // Without a cause, because the error for an invalid URL holds the password.
    const { message, code } = error as NodeJS.ErrnoException;
    throw new Error(
      `The tests can't use DATABASE_URL: ${message || code}. ` +
        'Name a running server and a user who may create and drop databases, or unset it to use private servers.',
    );
  }
}
