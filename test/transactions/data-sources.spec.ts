import { expect, jest, test } from '@jest/globals';
import type { Provider } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { LockService } from 'nestjs-redis-lock';
import { DataSource, EntityManager } from 'typeorm';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { ChildProcess } from '../support/processes/child-process.js';
import { describeWithMariadb, describeWithRedis } from '../support/servers/redis.js';
import { addInvoice, asInBundle, DatabaseFixture, Invoice } from './support/database.js';

describeWithRedis('A data source is found', () => {
  describeWithMariadb('on MariaDB', () => {
    const fixture = NestFixture.use();
    const database = DatabaseFixture.use(fixture);

    const keepsLock = async (source: DataSource, locks: LockService) =>
      source.transaction(async (manager) => {
        await locks.run('invoice', async () => addInvoice(manager));
        return locks.isLocked('invoice');
      });

    test('if no provider has it, unless a bundle hides TypeORM', async () => {
      const locks = (await fixture.module({})).get(LockService);
      const [tenant, bundled] = [await database.source(), await database.hiddenSource()];
      expect([await keepsLock(tenant, locks), await keepsLock(bundled, locks)]).toEqual([true, false]);
    });

    test("by createLockClient in Node's own module cache, and guards only the locks of clients that watch", async () => {
      const child = ChildProcess.start(new URL('support/without-nest.mjs', import.meta.url), { url: database.url });
      fixture.closeLater(() => child.kill('SIGKILL'));
      expect(await child.waitForEvent('done')).toEqual({
        event: 'done',
        beforeWatching: { isKept: false, subscribers: 0 },
        watching: { isKept: true, subscribers: 1 },
        optedOut: { isKept: false, subscribers: 1 },
      });
      expect(await child.exit()).toMatchObject({ code: 0 });
    });

    test.each<[string, (source: DataSource) => unknown]>([
      ['an entity manager', (source) => source.manager],
      ['a repository', (source) => source.getRepository(Invoice)],
      ['a service', (source) => ({ source })],
    ])('through %s', async (_, provide) => {
      const source = await database.hiddenSource();
      const app = await fixture.module({ providers: [{ provide: 'DATABASE', useValue: provide(source) }] });
      expect(await keepsLock(source, app.get(LockService))).toBe(true);
    });

    test('if it is initialized after the application, and beside providers that must not be touched', async () => {
      const source = asInBundle(database.create());
      const touchy = () => {
        throw new Error('Outside of a request');
      };
      const providers: Provider[] = [
        { provide: DataSource, useValue: source },
        { provide: 'PROXY', useValue: { proxy: new Proxy({}, { getOwnPropertyDescriptor: touchy }) } },
        { provide: 'GETTER', useValue: Object.defineProperty({}, 'manager', { enumerable: true, get: touchy }) },
      ];
      const app = await fixture.module({ providers });
      await source.initialize();
      fixture.closeLater(async () => source.destroy());
      expect(await keepsLock(source, app.get(LockService))).toBe(true);
    });

    test('without changing the mocks and spies of a test', async () => {
      const [partial, mocked, spied] = [database.create(), database.create(), await database.hiddenSource()];
      Object.assign(partial, { manager: {} });
      const mock = jest.spyOn(mocked.manager, 'transaction');
      await fixture.module({ providers: [{ provide: 'SOURCES', useValue: { partial, mocked, spied } }] });
      expect(Reflect.get(mocked.manager, 'transaction')).toBe(mock);
      const spy = jest.spyOn(EntityManager.prototype, 'transaction').mockResolvedValue('spied');
      fixture.closeLater(() => spy.mockRestore());
      expect(await spied.transaction(addInvoice)).toBe('spied');
      expect(database.warned()).toEqual([]);
    });

    test('in a testing module that is only compiled', async () => {
      const providers = [{ provide: DataSource, useFactory: async () => database.hiddenSource() }];
      const builder = Test.createTestingModule({ imports: [fixture.lockModule()], providers });
      const app = await builder.setLogger(fixture.logs).compile();
      fixture.closeLater(async () => app.close());
      expect(await keepsLock(app.get(DataSource), app.get(LockService))).toBe(true);
    });
  });
});
