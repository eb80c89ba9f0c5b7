import { expect, jest, test } from '@jest/globals';
import { holdLocksUntilCommit } from 'nestjs-redis-lock';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { describeWithMariadb, describeWithRedis } from '../support/redis.js';
import { addInvoice, DatabaseFixture } from './support/database.js';

describeWithRedis('A dependency that has changed', () => {
  describeWithMariadb('gets one warning', () => {
    const fixture = NestFixture.use();
    const database = DatabaseFixture.use(fixture);
    const about = (what: string): unknown[] => [
      expect.stringContaining(`[DEPENDENCY_CHANGED] This version of ${what}`),
    ];

    test('if TypeORM no longer calls our subscriber', async () => {
      const { source } = await database.node();
      Object.defineProperty(source, 'subscribers', { value: [] });
      await source.transaction(addInvoice);
      await source.transaction('READ COMMITTED', addInvoice);
      expect(await database.numbers()).toEqual([1, 2]);
      expect(fixture.logs.of('warn')).toEqual(about('typeorm has no DataSource.subscribers'));
    });

    test('if TypeORM no longer exposes its query runners, on the console without Nest', async () => {
      const warn = jest.spyOn(console, 'warn').mockImplementation(() => {});
      fixture.closeLater(() => warn.mockRestore());
      const source = holdLocksUntilCommit(await database.source());
      Reflect.deleteProperty(source, 'createEntityManager');
      await source.transaction(addInvoice);
      expect(warn.mock.calls.flat()).toEqual(about('typeorm has no DataSource.createEntityManager'));
    });
  });
});
