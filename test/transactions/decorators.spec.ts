import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { Inject, Injectable } from '@nestjs/common';
import { holdLocks, LockArgumentError, Locked, LockLostError } from 'nestjs-redis-lock';
import { holdLocksUntilCommit } from 'nestjs-redis-lock/typeorm';
import { Column, DataSource, Entity, PrimaryGeneratedColumn, type EntityManager } from 'typeorm';
import {
  addTransactionalDataSource,
  initializeTransactionalContext,
  StorageDriver,
  Transactional,
} from 'typeorm-transactional';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { emptyDatabase, type TestDatabase } from '../support/servers/mariadb.js';
import { describeWithMariadb, describeWithRedis } from '../support/servers/redis.js';
import {
  ClsModule,
  ClsPluginTransactional,
  Transactional as ClsTransactional,
  TransactionalAdapterTypeOrm,
  TransactionHost,
} from './support/cls.js';

/** No unique index, so only the lock keeps a user from buying twice. */
@Entity()
class Purchase {
  @PrimaryGeneratedColumn()
  id!: number;

  @Column()
  user!: number;
}

async function buyOnce(manager: EntityManager, user: number) {
  if (!(await manager.existsBy(Purchase, { user }))) await manager.insert(Purchase, { user });
}

@Injectable()
class Shop {
  constructor(
    private readonly dataSource: DataSource,
    @Inject(TransactionHost) private readonly host: { tx: EntityManager },
  ) {}

  @Locked('order:<0>')
  @Transactional()
  async lockAbove(user: number) {
    await buyOnce(this.dataSource.manager, user);
  }

  @Transactional()
  @Locked('order:<user>')
  async lockBelow(user: number) {
    await buyOnce(this.dataSource.manager, user);
  }

  @Locked('order:<0>')
  @ClsTransactional()
  async lockAboveCls(user: number) {
    await buyOnce(this.host.tx, user);
  }

  @ClsTransactional()
  @Locked('order:<user>')
  async lockBelowCls(user: number) {
    await buyOnce(this.host.tx, user);
  }

  async twiceWithManager(user: number) {
    await this.dataSource.manager.transaction('REPEATABLE READ', async (manager) => {
      await this.buy(manager, user);
      await this.buy(manager, user);
    });
  }

  async inSavepoint(user: number) {
    await this.dataSource.transaction(async (outer) => outer.transaction(async (inner) => this.buy(inner, user)));
  }

  async withQueryRunner(user: number) {
    const runner = this.dataSource.createQueryRunner();
    await holdLocks(async () => {
      await runner.startTransaction();
      await this.buy(runner.manager, user);
      await runner.commitTransaction();
    });
    await runner.release();
  }

  @Locked('order:<user>')
  async buy(manager: EntityManager, user: number) {
    await buyOnce(manager, user);
  }
}

describeWithRedis('Locks above and below transaction decorators', () => {
  describeWithMariadb('on MariaDB', () => {
    const fixture = NestFixture.use();
    let mariadb: TestDatabase;
    let dataSource: DataSource;
    /** Whether the key was locked right before each commit or rollback. */
    const lockedAtEnd = new Set<boolean>();

    beforeAll(async () => {
      initializeTransactionalContext({ storageDriver: StorageDriver.ASYNC_LOCAL_STORAGE });
      mariadb = await emptyDatabase();
      dataSource = new DataSource({ type: 'mysql', url: mariadb.url, entities: [Purchase], synchronize: true });
      await addTransactionalDataSource(dataSource).initialize();
      const look = async () => lockedAtEnd.add(await fixture.isLocked('order:7'));
      dataSource.subscribers.push({ beforeTransactionCommit: look, beforeTransactionRollback: look });
    }, 120_000);

    afterAll(async () => {
      await dataSource.destroy();
      await mariadb.stop();
    });

    beforeEach(async () => {
      await dataSource.manager.clear(Purchase);
      lockedAtEnd.clear();
    });

    const node = async () => {
      const providers = [{ provide: DataSource, useValue: dataSource }];
      const database = { module: class Database {}, global: true, providers, exports: [DataSource] };
      const adapter = new TransactionalAdapterTypeOrm({ dataSourceToken: DataSource });
      const imports = [database, ClsModule.forRoot({ plugins: [new ClsPluginTransactional({ adapter })] })];
      return (await fixture.module({ imports, providers: [Shop], lock: { wait: '50s' } })).get(Shop);
    };

    test.each([
      'lockAbove',
      'lockBelow',
      'lockAboveCls',
      'lockBelowCls',
      'twiceWithManager',
      'inSavepoint',
      'withQueryRunner',
    ] as const)('%s: 50 buys of one user on two nodes make one order', async (method) => {
      const nodes = [await node(), await node()];
      await Promise.all(Array.from({ length: 50 }, async (_, call) => nodes[call % 2]?.[method](7)));
      expect(await dataSource.manager.count(Purchase)).toBe(1);
      expect([...lockedAtEnd]).toEqual([true]);
      expect(fixture.logs.of('warn')).toEqual([]);
      await fixture.expectNothingLocked();
    });

    test('a rollback releases the lock afterwards', async () => {
      const shop = await node();
      const failing = dataSource.createEntityManager().transaction(async (manager) => {
        await shop.buy(manager, 7);
        throw new Error('declined');
      });
      await expect(failing).rejects.toThrow('declined');
      expect([...lockedAtEnd]).toEqual([true]);
      expect(await fixture.lockedKeys()).toEqual([]);
    });

    test('a lock that Redis loses before the commit rolls the transaction back', async () => {
      const shop = await node();
      const losing = dataSource.transaction(async (manager) => {
        await shop.buy(manager, 7);
        await fixture.redis.del(fixture.redisKey('order:7'));
      });
      await expect(losing).rejects.toThrow(LockLostError);
      expect(await dataSource.manager.count(Purchase)).toBe(0);
    });

    test('holdLocksUntilCommit returns a data source, also the second time, and rejects anything else', () => {
      const other = new DataSource({ type: 'mysql' });
      expect(holdLocksUntilCommit(holdLocksUntilCommit(other))).toBe(other);
      expect(() => holdLocksUntilCommit(dataSource.manager as never)).toThrow(LockArgumentError);
    });
  });
});
