import { expect, test } from '@jest/globals';
import { MySqlDatabase, MySqlDialect } from 'drizzle-orm/mysql-core';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithMariadb, describeWithRedis } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { DatabaseFixture } from '../support/database.js';
import { describeOldSnapshots } from './old-snapshot-rules.js';
import { OrmFixture } from './orm-fixture.js';
import { describeOrmRules, describeSavepoints } from './orm-rules.js';

describeWithRedis('Drizzle', () => {
  describeWithMariadb('on MariaDB', () => {
    const fixture = NestFixture.use();
    const orms = new OrmFixture(fixture, 'Drizzle', DatabaseFixture.use(fixture));

    describeOrmRules(orms);
    describeSavepoints(orms);
    describeOldSnapshots(orms);

    test('calls that time out inside transactions point the log at the pool', async () => {
      const { orm, service } = await orms.node({ wait: '2s' });
      await fixture.lockElsewhere('invoice');
      const wait = async () => rejection(orm.transaction(async () => service.locked(() => 1)));
      expect(await Promise.all([wait(), wait()])).toMatchObject([{ code: 'LOCK_TIMEOUT' }, { code: 'LOCK_TIMEOUT' }]);
      expect(fixture.logs.of('warn')).toEqual([
        expect.stringMatching(/^\[POOL_EXHAUSTED].*2 transactions in this process were waiting.*Put the keys on/),
      ]);
    });

    test('a single waiter is not said to fill the pool, even inside two transactions', async () => {
      const { orm, service } = await orms.node({ wait: '1s' });
      await fixture.lockElsewhere('invoice');
      const waiting = orm.transaction(async () => orm.transaction(async () => service.locked(() => 1)));
      expect([await rejection(waiting), orms.warned()]).toMatchObject([{ code: 'LOCK_TIMEOUT' }, []]);
    });

    test("a driver that ignores a transaction's level is asked for it, although one is named", async () => {
      const { locks } = await orms.node();
      const execute = async (sql: string) => ({
        rows: sql.startsWith('SHOW') ? [['tx_isolation', 'REPEATABLE-READ']] : [],
      });
      const tx = { execute, commit() {}, rollback() {} };
      const { TiDBServerlessSession } = await import('drizzle-orm/tidb-serverless/session');
      const dialect = new MySqlDialect();
      const session = new TiDBServerlessSession({ begin: async () => tx }, dialect, undefined, undefined);
      const db = new MySqlDatabase(dialect, session as never, undefined, 'default');
      const late = db.transaction(async () => locks.run('invoice', () => 1), { isolationLevel: 'read committed' });
      await expect(late).rejects.toThrow(/with REPEATABLE READ.*and the driver mysql2/);
    });

    test('a module with watchTransactions: false keeps no lock, and names no ORM', async () => {
      await orms.node();
      fixture.logs.lines.length = 0;
      const { orm, addInvoice } = await orms.node({ watchTransactions: false });
      expect(await orm.transaction(async (tx) => addInvoice(tx).then(async () => fixture.lockedKeys()))).toEqual([]);
      expect(fixture.logs.of('debug').join()).not.toContain('Watching');
    });

    test("listeners' transactions wait for their emitter's lock, however many they are", async () => {
      const { orm, service, events } = await orms.node({ wait: 1 });
      const heard: Promise<unknown>[] = [];
      let waiting = 0;
      events.on('paid', () =>
        heard.push(orm.transaction(async (tx) => (waiting++, service.locked(async () => orm.pay(tx, 'heard'))))),
      );
      const holder = await fixture.lockElsewhere('invoice');
      for (let event = 0; event < 8; event++) events.emit('paid');
      await waitFor(() => waiting === 8);
      // A later caller has outlasted the module's wait.
      await expect(service.locked(() => 1)).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
      await holder.release();
      await Promise.all(heard);
      expect(await orms.tables.payments()).toHaveLength(8);
    });
  });
});
