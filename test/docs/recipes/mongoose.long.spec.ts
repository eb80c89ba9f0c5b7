import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { hasOrms, imported } from '../../../testkit/orms/index.ts';
import { findMongodb } from '../../../testkit/servers/index.ts';
import { startMongodb, type MongodbServer } from '../../../testkit/servers/mongodb-server.ts';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { describeIf, describeWithRedis } from '../../support/servers/redis.js';
import { Race, twoNodes } from './race.js';
import { blockOf, importCode } from './recipe.js';

interface Bookings {
  book(id: string, room: number, from: Date, to: Date): Promise<void>;
}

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
