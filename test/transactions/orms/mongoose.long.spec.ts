import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { LockLostError } from 'nestjs-redis-lock';
import { makeLost } from 'nestjs-redis-lock/testing';
import { hasOrms, mongodb } from '../../../testkit/orms/index.ts';
import { findMongodb } from '../../../testkit/servers/index.ts';
import { startMongodb, type MongodbServer } from '../../../testkit/servers/mongodb-server.ts';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { describeIf, describeWithRedis } from '../../support/servers/redis.js';
import { describeByHand } from './by-hand-rules.js';
import { decline, OrmFixture } from './orm-fixture.js';
import { describeOrmRules } from './orm-rules.js';

describeWithRedis('Mongoose', () => {
  describeIf(hasOrms() && findMongodb() !== undefined, 'mongod and no ORMs')('on MongoDB', () => {
    const fixture = NestFixture.use();
    let server: MongodbServer;
    let admin: ReturnType<typeof mongodb>;
    const valuesOf = async (collection: string, field: string) =>
      (await admin.db().collection(collection).find().sort(field).toArray()).map((each: never) => each[field]);
    const tables = {
      url: '',
      numbers: async () => valuesOf('invoice', 'number'),
      payments: async () => valuesOf('payment', 'name'),
    };
    beforeAll(async () => {
      server = await startMongodb();
      admin = await mongodb().MongoClient.connect((tables.url = server.url));
    }, 120_000);
    beforeEach(async () => Promise.all(['invoice', 'payment'].map((name) => admin.db().collection(name).deleteMany())));
    afterAll(async () => {
      await admin?.close();
      await server?.stop();
    });
    const orms = new OrmFixture(fixture, 'Mongoose', tables);

    describeOrmRules(orms);
    describeByHand(orms);

    test('the end of a session frees the locks of its open transaction', async () => {
      const { orm, service } = await orms.node();
      const { tx: session } = await orm.begin!();
      await service.locked(async () => orm.pay(session, 'undone'), session);
      await (session as { endSession(): Promise<void> }).endSession();
      expect([await tables.payments(), await fixture.lockedKeys()]).toEqual([[], []]);
    });

    test('an attempt after a conflict starts without the locks and results of the last', async () => {
      const { orm, service, addInvoice } = await orms.node();
      const errorLabels = ['TransientTransactionError'];
      const locked: string[][] = [];
      await orm.transaction(async (session) => {
        const attempt = locked.push(await fixture.lockedKeys());
        await service.once(async () => orm.pay(session, `attempt ${attempt}`), session);
        await addInvoice(session);
        if (attempt === 1) throw new (mongodb().MongoServerError)({ message: 'conflict', errorLabels }) as Error;
      });
      expect([locked, await tables.payments(), await tables.numbers()]).toEqual([[[], []], ['attempt 2'], [1]]);
      expect(orms.warned()).toEqual([]);
    });

    test('a callback that ends its transaction by hand decides whether the work counts', async () => {
      const { orm, service } = await orms.node();
      const pay = async (session: unknown, attempt: string) =>
        service.once(async () => orm.pay(session, attempt), session);
      await orm.transaction(async (session) => [await pay(session, 'undone'), await session.abortTransaction()]);
      const late = orm.transaction(async (session) => [
        await pay(session, 'retry'),
        await session.commitTransaction(),
        decline(),
      ]);
      await expect(late).rejects.toThrow('Cannot call abortTransaction after calling commitTransaction');
      await orm.transaction(async (session) => pay(session, 'repeat'));
      expect(await tables.payments()).toEqual(['retry']);
    });

    test('a lost lock stops a commit by hand', async () => {
      const { orm, addInvoice, locks } = await orms.node();
      const losing = orm.transaction(async (session) => {
        await addInvoice(session);
        await makeLost(locks, 'invoice');
        await session.commitTransaction();
      });
      await expect(losing).rejects.toThrow(LockLostError);
      expect(await tables.numbers()).toEqual([]);
    });
  });
});
