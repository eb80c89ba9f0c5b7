import { expect, jest, test } from '@jest/globals';
import { Injectable, Module, type Provider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { createObserveModule } from '@nestjs/observe';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { CronLocked, currentTask, holdLocksUntilCommit, Leader, LockService } from 'nestjs-redis-lock';
import { attachLocks } from 'nestjs-redis-lock/testing';
import { types } from 'node:util';
import { DataSource } from 'typeorm';
import { describeWithMariadb, describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { addInvoice, DatabaseFixture } from '../../transactions/support/database.js';
import { NestFixture } from '../support/nest-fixture.js';
import { ClientCore } from '../../../libs/redis-lock/src/client/client-core.js';

describeWithRedis('With the instrument of @nestjs/observe', () => {
  const fixture = NestFixture.use();

  async function start(...providers: Provider[]) {
    @Module({ imports: [fixture.lockModule(), ScheduleModule.forRoot()], providers })
    class AppModule {}
    const instrument = createObserveModule().ObserveInstrument;
    const app = await NestFactory.create(AppModule, { logger: fixture.logs, abortOnError: false, instrument });
    fixture.closeLater(() => app.close());
    const locks = app.get(LockService);
    expect(types.isProxy(locks)).toBe(true);
    const elect = jest.spyOn(ClientCore.prototype, 'elect');
    fixture.closeLater(() => elect.mockRestore());
    return { app: await app.init(), locks, elect };
  }

  describeWithMariadb('a data source', () => {
    const database = DatabaseFixture.use(fixture);

    test.each([false, true])('has one subscriber under all of its tokens (holds locks: %s)', async (holdsLocks) => {
      const source = await database.source();
      const { app, locks } = await start(
        { provide: DataSource, useFactory: () => source },
        { provide: 'alias', useExisting: DataSource },
      );
      if (holdsLocks) holdLocksUntilCommit(app.get<DataSource>('alias'));
      await app.get(DataSource).transaction(async (manager) => {
        await locks.run('invoice', async () => addInvoice(manager));
        expect(await fixture.isLocked('invoice')).toBe(true);
      });
      expect(source.subscribers).toHaveLength(1);
      expect(database.warned()).toEqual([]);
    });
  });

  test('a lazy proxy is not triggered, and an unwrapped proxy whose traps throw is tolerated', async () => {
    const wake = jest.fn(() => {
      throw new Error('Outside of a request');
    });
    const lazy = new Proxy({}, new Proxy({}, { get: () => wake }));
    await start(
      { provide: 'holder', useValue: { lazy, manager: lazy } },
      { provide: 'lazy', useValue: new Proxy({}, { ownKeys: wake }) },
    );
    expect(wake).not.toHaveBeenCalled();
    await start({ provide: 'unwrapped', useValue: new Proxy(new Map(), { ownKeys: wake }) });
    expect(fixture.logs.of('warn')).toEqual([]);
  });

  test('a leader with several injection tokens is a single candidate', async () => {
    @Injectable()
    @Leader('feed')
    class Feed {
      isElected = false;
      onElected() {
        this.isElected = true;
      }
    }
    const { app, elect } = await start(
      Feed,
      { provide: 'alias', useExisting: Feed },
      { provide: 'same', inject: [Feed], useFactory: (feed: Feed) => feed },
    );
    await waitFor(() => app.get(Feed).isElected);
    expect(elect).toHaveBeenCalledTimes(1);
  });

  test('a task gets its tick if LockService is injected under another token', async () => {
    const tick = deferred<number | undefined>();
    class Jobs {
      @Cron('* * * * * *')
      @CronLocked('report')
      async report() {
        tick.resolve(currentTask().tick);
      }
    }
    await start(
      { provide: 'alias', useExisting: LockService },
      { provide: Jobs, inject: ['alias'], useFactory: (locks) => attachLocks(new Jobs(), locks) },
    );
    expect(await tick.promise).toEqual(expect.any(Number));
  });

  test('traced calls, which run on the proxy, share a run with untraced calls', async () => {
    const { locks } = await start();
    const work = jest.fn(async () => 'done');
    const args = ['report', work, { coalesce: 'running' }] as const;
    await Promise.all([locks.run(...args), LockService.prototype.run.call(locks, ...args)]);
    expect(work).toHaveBeenCalledTimes(1);
  });
});
