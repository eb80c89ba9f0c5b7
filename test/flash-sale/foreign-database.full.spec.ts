import { expect, test } from '@jest/globals';
import { DataSource } from 'typeorm';
import { refuseForeignDatabase } from '../../apps/flash-sale/src/database/foreign-database.js';
import { describeWithMariadbServer } from '../support/servers/redis.js';
import { FIRST_RELEASE_DATABASE, SaleDatabase } from './support/sale-database.js';

const PRODUCT = 'CREATE TABLE product (id INT PRIMARY KEY, name TEXT);';
const MIGRATIONS = 'CREATE TABLE migrations (id INT AUTO_INCREMENT PRIMARY KEY, timestamp BIGINT, name TEXT);';

/** @param afterQuery runs between the check's statements */
async function check(url: string, afterQuery?: () => Promise<unknown>): Promise<void> {
  const source = await new DataSource({ type: 'mysql', url }).initialize();
  const query = source.query.bind(source);
  source.query = async <Result>(sql: string): Promise<Result> => {
    try {
      return await query<Result>(sql);
    } finally {
      await afterQuery?.();
    }
  };
  try {
    await refuseForeignDatabase(source);
  } finally {
    await source.destroy();
  }
}

describeWithMariadbServer('The example app', () => {
  const newDatabase = SaleDatabase.use();

  test.each([
    ...['seckill_voucher', 'voucher_order', 'payment', 'order_number', 'sale_settings', 'migrations'].map((table) => [
      table,
      'with other columns',
      `CREATE TABLE ${table} (id INT)`,
    ]),
    ['product', 'with our columns', PRODUCT],
    ['product', "beside the first release's tables", FIRST_RELEASE_DATABASE + PRODUCT],
    ['payment', "beside the first release's tables", `${FIRST_RELEASE_DATABASE} CREATE TABLE payment (id INT)`],
    ['migrations', 'from TypeORM', `${MIGRATIONS} INSERT INTO migrations VALUES (1, 1700000000000, 'Shop')`],
  ])("refuses another app's table %s %s", async (table, _, sql) => {
    const { url } = await newDatabase(sql);
    await expect(check(url)).rejects.toThrow(new RegExp(`DATABASE_URL names the database "sale\\d+".* "${table}"`));
  });

  test.each([
    ['unrelated tables', 'CREATE TABLE products (id INT); CREATE TABLE invoice (id INT)'],
    ["the first release's database", FIRST_RELEASE_DATABASE],
  ])('accepts %s at every step of its migrations', async (_, sql) => {
    const database = await newDatabase(sql);
    for (const count of [0, 1, 2, 3, 4]) {
      await expect(check(database.url)).resolves.toBeUndefined();
      await database.migrate({ count });
    }
    await database.query("ALTER TABLE product ADD colour TEXT; INSERT INTO migrations VALUES (9, 9, 'AddColour')");
    await expect(check(database.url)).resolves.toBeUndefined();
  });

  test('accepts its own database after a table was dropped', async () => {
    const database = await newDatabase(MIGRATIONS);
    await database.migrate();
    await database.query('DROP TABLE payment');
    await expect(check(database.url)).resolves.toBeUndefined();
  });

  test.each([1, 2, 3, 4, 5, 6, 7])('accepts the tables that another node creates after its statement %d', async (n) => {
    const database = await newDatabase(MIGRATIONS);
    let sent = 0;
    await check(database.url, async () => ++sent === n && database.migrate());
    expect(await database.tables()).toHaveProperty('sale_settings');
  });

  test("doesn't take a table that it may not read for a missing one", async () => {
    const database = await newDatabase(`${PRODUCT} CREATE TABLE invoice (id INT);
      CREATE USER clerk@localhost; GRANT SELECT ON invoice TO clerk@localhost`);
    await expect(check(database.url.replace('root', 'clerk'))).rejects.toThrow('command denied');
  });
});
