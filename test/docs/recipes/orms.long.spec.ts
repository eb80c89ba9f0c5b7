import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { drizzle } from 'drizzle-orm/mysql2';
import { hasOrms, imported } from '../../../testkit/orms/index.ts';
import { findMongodb } from '../../../testkit/servers/index.ts';
import { startMongodb, type MongodbServer } from '../../../testkit/servers/mongodb-server.ts';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { describeIf, describeWithMariadb, describeWithRedis } from '../../support/servers/redis.js';
import { DatabaseFixture } from '../../transactions/support/database.js';
import { Race, twoNodes } from './race.js';
import { blockOf, importCode, importRecipe } from './recipe.js';

interface Transfers {
  transfer(id: string, from: number, to: number, amount: number): Promise<void>;
}

interface Bookings {
  book(id: string, room: number, from: Date, to: Date): Promise<void>;
}

describeWithMariadb("The manual's transfer with Drizzle, under REPEATABLE READ", () => {
  const fixture = NestFixture.use();
  const database = DatabaseFixture.use(fixture);
  const race = new Race(fixture);
  let one: Transfers;
  let other: Transfers;

  beforeEach(async () => {
    for (const sql of [
      'DROP TABLE IF EXISTS wallet, transfer',
      'CREATE TABLE wallet (id int PRIMARY KEY, balance int NOT NULL)',
      'CREATE TABLE transfer (id varchar(64) PRIMARY KEY)',
      'INSERT INTO wallet VALUES (1, 100), (2, 100), (3, 100)',
    ])
      await database.admin.query(sql);
    const recipe = await importRecipe<{ Transfers: Type<Transfers> }>('docs/transactions.md', 'class Transfers', {
      given: { slowWork: race.slowWork },
      replace: ['const balance =', 'await slowWork(); $&'],
    });
    [one, other] = await twoNodes(async () => {
      const db = drizzle(database.url);
      fixture.closeLater(async () => db.$client.end());
      const providers = [recipe.Transfers, { provide: 'DB', useValue: db }];
      return (await fixture.module({ providers, lock: { wait: '50s' } })).get(recipe.Transfers);
    });
  });

  const balances = async () =>
    (await database.admin.query<{ balance: number }[]>('SELECT * FROM wallet ORDER BY id')).map((row) => row.balance);

  test('is booked once if it is repeated', async () => {
    await race.repeat([one, other], async (node) => node.transfer('a', 1, 2, 30));
    expect(await balances()).toEqual([70, 130, 100]);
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

describeWithRedis("The manual's booking with Mongoose", () => {
  describeIf(hasOrms() && findMongodb() !== undefined, 'mongod and no ORMs')('on MongoDB', () => {
    const fixture = NestFixture.use();
    const race = new Race(fixture);
    let server: MongodbServer;
    let mongoose: Awaited<ReturnType<typeof imported>>;
    let recipe: { Bookings: Type<Bookings> };
    let one: Bookings;
    let other: Bookings;

    beforeAll(async () => {
      server = await startMongodb();
      mongoose = await (await imported('mongoose')).default.connect(server.url);
      const code = blockOf('docs/transactions.md', 'class Bookings')
        .replace("import mongoose from 'mongoose';", '')
        .replace('await Booking.create', 'await slowWork(); $&');
      recipe = await importCode(code, { mongoose, slowWork: race.slowWork });
      for (const name of ['Booking', 'Invoice']) await mongoose.model(name).init();
    }, 120_000);
    beforeEach(async () => {
      for (const name of ['Booking', 'Invoice']) await mongoose.model(name).deleteMany();
      const providers = [recipe.Bookings, { provide: 'DB', useValue: mongoose.connection }];
      [one, other] = await twoNodes(async () =>
        (await fixture.module({ providers, lock: { wait: '50s' } })).get(recipe.Bookings),
      );
    });
    afterAll(async () => {
      await mongoose?.disconnect();
      await server?.stop();
    });

    const book = async (node: Bookings, id: string, from: number, to: number) =>
      node.book(id, 7, new Date(2030, 0, from), new Date(2030, 0, to));
    const books = async () => ({
      bookings: await mongoose.model('Booking').distinct('_id'),
      invoices: await mongoose.model('Invoice').countDocuments(),
    });

    test('is made once if it is repeated', async () => {
      await race.repeat([one, other], async (node) => book(node, 'a', 1, 5));
      expect(await books()).toEqual({ bookings: ['a'], invoices: 1 });
    });

    test.each([
      ['is refused if it overlaps', 4, ['a']],
      ['is made if it follows', 5, ['a', 'b']],
    ])('%s a slow one', async (_, from, bookings) => {
      await race.overlap(
        async () => book(one, 'a', 1, 5),
        async () => book(other, 'b', from, 9),
      );
      expect(await books()).toEqual({ bookings, invoices: bookings.length });
    });
  });
});
