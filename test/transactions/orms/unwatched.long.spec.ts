import { expect, test } from '@jest/globals';
import { watchTransactions } from 'nestjs-redis-lock';
import { hasOrms, mongodb } from '../../../testkit/orms/index.ts';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { describeIf, describeWithPostgres, describeWithRedis } from '../../support/servers/redis.js';
import { DatabaseFixture } from '../support/database.js';
import { describeUnwatched } from './unwatched-rules.js';
import { OrmFixture, Service } from './orm-fixture.js';

describeWithRedis('An ORM that is loaded after the startup', () => {
  describeWithPostgres('on PostgreSQL', () => {
    const fixture = NestFixture.use();
    const database = DatabaseFixture.use(fixture, 'postgres');
    // MikroORM loads Kysely, so it comes after that.
    for (const name of [
      'Prisma 6',
      'Prisma 7',
      'Prisma 8',
      'Drizzle',
      'Kysely',
      'MikroORM',
      'Knex',
      'Sequelize',
    ] as const)
      describeIf(hasOrms(), 'ORMs')(name, () => describeUnwatched(new OrmFixture(fixture, name, database)));

    describeIf(hasOrms(), 'ORMs')('MongoDB', () => {
      test('a session in a transaction is refused, until watchTransactions has its client', async () => {
        const service = (await fixture.module({ providers: [Service] })).get(Service);
        // A transaction without statements needs no server.
        const client = new (mongodb().MongoClient)('mongodb://127.0.0.1:1');
        fixture.closeLater(async () => client.close());
        const isKept = async (): Promise<boolean> => {
          await using session = client.startSession();
          await service.locked(() => 1, session);
          session.startTransaction();
          await service.locked(() => 1, { session });
          return await fixture.isLocked('invoice');
        };
        await expect(isKept()).rejects.toMatchObject({ reason: 'notWatched' });
        watchTransactions(client);
        expect([await isKept(), await fixture.lockedKeys()]).toEqual([true, []]);
      });
    });
  });
});
