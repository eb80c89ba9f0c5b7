import { expect, jest, test } from '@jest/globals';
import { ModulesContainer } from '@nestjs/core';
import { holdLocksUntilCommit } from 'nestjs-redis-lock';
import { watchDataSources } from '../../libs/redis-lock/src/nest/module/data-sources.js';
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

    test('if TypeORM no longer shows us its query runners, on the console without Nest', async () => {
      const warn = jest.spyOn(console, 'warn').mockImplementation(() => {});
      fixture.closeLater(() => warn.mockRestore());
      const source = holdLocksUntilCommit(await database.source());
      Reflect.deleteProperty(source, 'createEntityManager');
      await source.transaction(addInvoice);
      expect(warn.mock.calls.flat()).toEqual(about('typeorm has no DataSource.createEntityManager'));
    });

    test("if Nest no longer signals a provider's creation", async () => {
      const { app } = await database.node();
      expect(fixture.logs.of('warn')).toEqual([]);
      const modules = app.get(ModulesContainer);
      for (const { providers } of modules.values()) for (const each of providers.values()) delete each.settlementSignal;
      for (let call = 0; call < 2; call++) watchDataSources(modules);
      expect(fixture.logs.of('warn')).toEqual(about('@nestjs/core has no InstanceWrapper.settlementSignal'));
    });
  });
});
