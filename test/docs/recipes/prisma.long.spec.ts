import { beforeEach, describe, expect, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { hasOrms, ORMS } from '../../../testkit/orms/index.ts';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { ChildProcess } from '../../support/processes/child-process.js';
import { describeIf, describeWithMariadb, describeWithPostgres, sharedRedisUrl } from '../../support/servers/redis.js';
import { DatabaseFixture } from '../../transactions/support/database.js';
import { compile, temporaryFolder } from '../run.js';
import { Race, twoNodes } from './race.js';
import { blockOf, importCode } from './recipe.js';

interface Transfers {
  transfer(id: string, from: number, to: number, cents: number): Promise<void>;
}

interface Coupons {
  redeem(code: string, orderId: number): Promise<void>;
}

const TABLES = [
  'DROP TABLE IF EXISTS wallet, transfer, coupon, redemption',
  'CREATE TABLE wallet (id int PRIMARY KEY, balance int NOT NULL)',
  'CREATE TABLE transfer (id varchar(64) PRIMARY KEY, cents int NOT NULL)',
  'CREATE TABLE coupon (id int PRIMARY KEY, code varchar(64) UNIQUE, "maxUses" int NOT NULL)',
  'CREATE TABLE redemption (id serial PRIMARY KEY, "couponId" int NOT NULL, "orderId" int NOT NULL)',
  'INSERT INTO wallet VALUES (1, 100), (2, 100), (3, 100)',
  "INSERT INTO coupon VALUES (1, 'cafe5', 2)",
];

const recipeOf = (page: string, name: string): string =>
  blockOf(page, `class ${name}`).replace(/^import \{ PrismaService .*/m, 'class PrismaService {}');

function describeRecipes(type: 'mariadb' | 'postgres'): void {
  const fixture = NestFixture.use();
  const database = DatabaseFixture.use(fixture, type);
  const race = new Race(fixture);

  beforeEach(async () => {
    for (const sql of TABLES) await database.admin.query(type === 'mariadb' ? sql.replaceAll('"', '') : sql);
  });

  /** Starts the recipe on two nodes, with slow work before the given code. */
  async function start<Service>(page: string, name: string, slowBefore: string): Promise<[Service, Service]> {
    const code = recipeOf(page, name).replace(slowBefore, 'await slowWork(); $&');
    const { Recipe, PrismaService } = await importCode<{ Recipe: Type<Service>; PrismaService: Type }>(
      `${code} export { ${name} as Recipe, PrismaService };`,
      { slowWork: race.slowWork },
    );
    return twoNodes(async () => {
      const { client, close } = await ORMS['Prisma 7'](database.url);
      fixture.closeLater(close);
      const providers = [Recipe, { provide: PrismaService, useValue: client }];
      return (await fixture.module({ providers, lock: { wait: '50s' } })).get(Recipe);
    });
  }

  describe("the README's transfer", () => {
    let one: Transfers;
    let other: Transfers;

    beforeEach(async () => {
      [one, other] = await start<Transfers>('README.md', 'Transfers', 'await tx.transfer.create');
    });

    const balances = async () =>
      (await database.admin.query<{ balance: number }[]>('SELECT * FROM wallet ORDER BY id')).map((row) => row.balance);

    test('is booked once if it is repeated', async () => {
      await race.repeat([one, other], async (node) => node.transfer('a', 1, 2, 30));
      expect(await balances()).toEqual([70, 130, 100]);
    });

    test.each([
      ['before', [100, 100, 100]],
      ['after', [70, 130, 100]],
    ])('is booked once if its node is killed right %s the commit', async (moment, afterKill) => {
      await using folder = await temporaryFolder();
      const node = ChildProcess.start(new URL('killed-transfer.mjs', import.meta.url), {
        url: sharedRedisUrl(),
        prefix: fixture.prefix,
        databaseUrl: database.url,
        recipe: await folder.write('recipe.js', compile(recipeOf('README.md', 'Transfers'))),
        moment,
      });
      fixture.closeLater(() => node.kill('SIGKILL'));
      expect([(await node.exit()).signal, node.errors, await balances()]).toEqual(['SIGKILL', '', afterKill]);
      await Promise.all([one, other].map(async (each) => each.transfer('a', 1, 2, 30)));
      expect(await balances()).toEqual([70, 130, 100]);
    });

    test.each([
      ['is booked once', 'a', 30, [70, 130, 100]],
      ['does not overdraw', 'b', 80, [20, 180, 100]],
    ])('%s if its locks are lost', async (_, nextId, cents, expected) => {
      const finish = await race.pause(async () => one.transfer('a', 1, 2, cents));
      for (const key of ['wallet:1', 'wallet:2']) await race.loseLock(key);
      await other.transfer(nextId, 1, 2, cents);
      expect(await finish()).toMatchObject({ message: expect.any(String) });
      expect(await balances()).toEqual(expected);
    });

    test('does not spend what a slow one is spending', async () => {
      await race.overlap(
        async () => one.transfer('a', 1, 2, 80),
        async () => other.transfer('b', 1, 3, 70),
      );
      expect(await balances()).toEqual([20, 180, 100]);
    });

    test('succeeds in both directions at once', async () => {
      const transfers = Array.from({ length: 5 }, (_, id) => [
        one.transfer(`a${id}`, 1, 2, 3),
        other.transfer(`b${id}`, 2, 1, 1),
      ]);
      await Promise.all(transfers.flat());
      expect(await balances()).toEqual([90, 110, 100]);
    });

    test('moves nothing to a missing wallet', async () => {
      await expect(one.transfer('a', 1, 4, 30)).rejects.toThrow('No such wallet');
      expect(await balances()).toEqual([100, 100, 100]);
    });
  });

  describe("the guide's coupon", () => {
    let one: Coupons;
    let other: Coupons;

    beforeEach(async () => {
      [one, other] = await start<Coupons>('docs/transactions.md', 'Coupons', 'await tx.redemption.create');
    });

    const orders = async () =>
      (await database.admin.query<{ orderId: number }[]>('SELECT * FROM redemption ORDER BY id')).map(
        (row) => row.orderId,
      );

    test('is redeemed once for a repeated order', async () => {
      await race.repeat([one, other], async (node) => node.redeem('cafe5', 7));
      expect(await orders()).toEqual([7]);
    });

    test('gives its last use to one of two orders, in any spelling that finds it', async () => {
      await one.redeem('cafe5', 7);
      const refusals: unknown[] = [];
      await race.overlap(
        async () => one.redeem('cafe5', 8),
        async () => other.redeem(type === 'mariadb' ? 'CAFE5 ' : 'cafe5', 9).catch((error) => refusals.push(error)),
      );
      expect([await orders(), refusals]).toMatchObject([[7, 8], [{ message: 'The coupon is used up' }]]);
    });
  });
}

describeIf(hasOrms(), 'ORMs')('With Prisma', () => {
  describeWithMariadb('on MariaDB, under REPEATABLE READ,', () => describeRecipes('mariadb'));
  describeWithPostgres('on PostgreSQL,', () => describeRecipes('postgres'));
});
