import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { createConnection } from 'mysql2/promise';
import { emptyDatabase, type TestDatabase } from './mariadb.js';
import { describeWithMariadb } from './redis.js';

function setUrl(DATABASE_URL: string): void {
  jest.replaceProperty(process, 'env', { ...process.env, DATABASE_URL });
}

async function query(url: string, sql: string): Promise<unknown> {
  const connection = await createConnection(url);
  try {
    return (await connection.query(sql))[0];
  } finally {
    await connection.end();
  }
}

afterEach(() => void jest.restoreAllMocks());

describeWithMariadb('With DATABASE_URL, a test', () => {
  let named: TestDatabase;
  beforeAll(async () => void (named = await emptyDatabase()));
  afterAll(() => named?.stop());

  test('creates and drops a database on that server, and leaves the named one alone', async () => {
    await query(named.url, 'CREATE TABLE invoice AS SELECT 7 AS number');
    setUrl(`${named.url.split('?')[0]}?connectTimeout=30000`);
    const database = await emptyDatabase();
    try {
      const { host, search } = new URL(database.url);
      expect([host, search]).toEqual([new URL(named.url).host, '?connectTimeout=30000']);
      expect(await query(database.url, 'SHOW TABLES')).toEqual([]);
    } finally {
      await database.stop();
    }
    await expect(query(database.url, 'SHOW TABLES')).rejects.toMatchObject({ code: 'ER_BAD_DB_ERROR' });
    expect(await query(named.url, 'SELECT * FROM invoice')).toEqual([{ number: 7 }]);
  });
});
