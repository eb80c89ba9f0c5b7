import { beforeEach, describe, expect, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { currentLock, FencedError, Locked, lockKey, LockService } from 'nestjs-redis-lock';
import { makeLost } from 'nestjs-redis-lock/testing';
import { fencedUpdate } from 'nestjs-redis-lock/typeorm';
import { DataSource, EntitySchema, type EntityManager } from 'typeorm';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { describeWithMariadb } from '../../support/servers/redis.js';
import {
  ClsModule,
  ClsPluginTransactional,
  Transactional,
  TransactionalAdapterTypeOrm,
  TransactionHost,
} from '../../transactions/support/cls.js';
import { addInvoice, DatabaseFixture, pay } from '../../transactions/support/database.js';
import { importConsumer, type Deposit } from './queue-recipes.js';
import { Race, twoNodes } from './race.js';
import { blockOf, importRecipe } from './recipe.js';

interface Wallets {
  spend(id: number, amount: number, paymentId: string): Promise<void>;
}

interface Deposits {
  add(id: number, amount: number, paymentId: string): Promise<void>;
}

type Credit = (deposit: Deposit) => Promise<void>;

const Wallet = new EntitySchema<{ id: number; balance: number; fence: string | null }>({
  name: 'wallet',
  columns: { id: { type: 'int', primary: true }, balance: { type: 'int' }, fence: { type: 'bigint', nullable: true } },
});

const LedgerEntry = new EntitySchema<{ paymentId: string; walletId: number; amount: number }>({
  name: 'ledger',
  columns: { paymentId: { type: 'varchar', primary: true }, walletId: { type: 'int' }, amount: { type: 'int' } },
});

describeWithMariadb("The manual's", () => {
  const fixture = NestFixture.use();
  const database = DatabaseFixture.use(fixture);
  const race = new Race(fixture);

  /** Creates empty tables. */
  async function tablesOf(...entities: (Type | EntitySchema)[]): Promise<EntityManager> {
    const { manager } = await database.source({ entities, synchronize: true });
    for (const entity of entities) await manager.clear(entity);
    return manager;
  }

  describe('wallet', () => {
    let manager: EntityManager;
    let nodes: [Wallets, Wallets];

    beforeEach(async () => {
      manager = await tablesOf(Wallet, LedgerEntry);
      await manager.insert(Wallet, { id: 1, balance: 100 });
      const recipe = await importRecipe<{ Wallets: Type<Wallets> }>('docs/guarantees.md', 'class Wallets', {
        given: { dataSource: manager.connection, Wallet, LedgerEntry, checkForFraud: race.slowWork },
      });
      nodes = await twoNodes(async () => (await fixture.module({ providers: [recipe.Wallets] })).get(recipe.Wallets));
    });

    const books = async () => ({
      balance: await manager.sum(Wallet, 'balance'),
      spent: -(await manager.sum(LedgerEntry, 'amount'))!,
    });

    test('tells payments apart by the case of their ID with a binary collation', async () => {
      await manager.query('ALTER TABLE ledger MODIFY paymentId varchar(255) COLLATE utf8mb4_bin');
      for (const paymentId of ['a', 'A', 'a']) await nodes[0].spend(1, 30, paymentId);
      expect(await books()).toEqual({ balance: 40, spent: 60 });
    });

    test.each(['bigint', 'decimal(12, 2)'])('knows a retry if its columns are %s', async (type) => {
      await manager.query(`ALTER TABLE ledger MODIFY walletId bigint, MODIFY amount ${type}`);
      for (const wallets of nodes) await wallets.spend(1, 30, 'a');
      expect(await books()).toEqual({ balance: 70, spent: 30 });
    });

    test('in plain SQL matches its ledger if a former holder writes first, and refuses its late claim', async () => {
      const [claim = '', read = '', write = ''] = blockOf('docs/guarantees.md', 'UPDATE wallet').split(';');
      const query = async <Result>(sql: string, values: Record<string, number>) =>
        manager.query<Result>(sql.replaceAll(/:(\w+)/g, (_, name: string) => String(values[name])));
      const spend = async (token: number, amount: number): Promise<void> => {
        await query(claim, { id: 1, token });
        const [{ balance }] = await query<[{ balance: number }]>(read, { id: 1 });
        await race.slowWork();
        const { affectedRows } = await query<{ affectedRows: number }>(write, {
          id: 1,
          token,
          balance: balance - amount,
        });
        if (affectedRows === 1)
          await manager.insert(LedgerEntry, { paymentId: String(token), walletId: 1, amount: -amount });
      };
      const paused = [await race.pause(async () => spend(1, 80)), await race.pause(async () => spend(2, 70))];
      for (const finish of paused) await finish();
      expect(await books()).toEqual({ balance: 30, spent: 70 });
      expect(await query(claim, { id: 1, token: 1 })).toMatchObject({ affectedRows: 0 });
    });

    describe('with transfers that claim each row with the token of its key', () => {
      class Transfers {
        @Locked(['account:<from>', 'account:<to>'], { onLost: 'warn' })
        async transfer(from: number, to: number, amount: number, paymentId: string): Promise<void> {
          await race.slowWork();
          await manager.transaction('READ COMMITTED', async (tx) => {
            for (const id of [from, to].sort((a, b) => a - b)) {
              await fencedUpdate(tx, Wallet, { id }, {}, currentLock(lockKey`account:${id}`));
            }
            if (await tx.existsBy(LedgerEntry, { paymentId })) return;
            const { balance } = await tx.findOneByOrFail(Wallet, { id: from });
            if (balance < amount) throw new Error('Insufficient funds');
            await tx.decrement(Wallet, { id: from }, 'balance', amount);
            const { affected } = await tx.increment(Wallet, { id: to }, 'balance', amount);
            if (!affected) throw new Error('No such wallet');
            await tx.insert(LedgerEntry, { paymentId, walletId: to, amount });
          });
        }
      }

      let banks: [Transfers, Transfers];

      beforeEach(async () => {
        await manager.insert(
          Wallet,
          [2, 3].map((id) => ({ id, balance: 0 })),
        );
        banks = await twoNodes(async () => (await fixture.module({ providers: [Transfers] })).get(Transfers));
      });

      const balances = async () => (await manager.find(Wallet, { order: { id: 'ASC' } })).map(({ balance }) => balance);

      test('books a repeated transfer once', async () => {
        await race.repeat(banks, async (bank) => bank.transfer(1, 2, 30, 'a'));
        expect(await balances()).toEqual([70, 30, 0]);
      });

      test('moves nothing without the funds, or to a missing wallet', async () => {
        await expect(banks[0].transfer(1, 2, 101, 'a')).rejects.toThrow('Insufficient funds');
        await expect(banks[0].transfer(1, 4, 30, 'b')).rejects.toThrow('No such wallet');
        expect(await balances()).toEqual([100, 0, 0]);
      });

      test.each([
        [1, 2],
        [2, 1],
      ])('refuses a former holder of one key that moves money from %s to %s', async (from, to) => {
        const former = await race.pause(async () => banks[0].transfer(from, to, 10, 'a'));
        await race.loseLock('account:1');
        await banks[1].transfer(1, 3, 70, 'b');
        expect(await former()).toBeInstanceOf(FencedError);
        expect(await balances()).toEqual([30, 0, 70]);
      });
    });

    describe("with the deposits of the queues' consumer", () => {
      const deposit = { id: 'd1', account: 1, amount: 10 };

      async function consumers(edit?: (code: string) => string): Promise<[Credit, Credit]> {
        const recipe = await importRecipe<{ Deposits: Type<Deposits> }>('docs/guarantees.md', 'class Deposits', {
          given: { dataSource: manager.connection, Wallet, LedgerEntry },
        });
        return twoNodes(async (): Promise<Credit> => {
          const add: Credit = async ({ id, account, amount }) => app.get(recipe.Deposits).add(account, amount, id);
          const Consumer = await importConsumer(add, edit);
          const app = await fixture.module({ providers: [recipe.Deposits, Consumer] });
          return async (message) => app.get(Consumer).credit(message);
        });
      }

      const balance = async () => manager.sum(Wallet, 'balance');

      test('credits a repeated deposit once, even after Redis has lost its data', async () => {
        const [one, other] = await consumers();
        manager.connection.subscribers.push({ beforeInsert: race.slowWork });
        await race.repeat([one, other], async (credit) => credit(deposit));
        await fixture.redis.del(await fixture.redis.keys(`${fixture.prefix}:*`));
        await other(deposit);
        expect(await balance()).toBe(110);
      });

      test('keeps a deposit that a former holder would overwrite', async () => {
        const [credit] = await consumers();
        const finish = await race.pause(async () => nodes[0].spend(1, 80, 'a'));
        await race.loseLock('account:1');
        await credit(deposit);
        expect(await finish()).toMatchObject({ code: 'LOCK_FENCED' });
        expect(await balance()).toBe(110);
      });

      test('refuses a known ID with another amount once @Idempotent is removed', async () => {
        const [one, other] = await consumers((code) => code.replace(/@Idempotent.*/, ''));
        for (const credit of [one, other]) await credit(deposit);
        await expect(other({ ...deposit, amount: 25 })).rejects.toThrow('This ID belongs to another payment');
        expect(await balance()).toBe(110);
      });
    });
  });

  describe('order of @Locked and @Transactional', () => {
    /** Starts two nodes whose purchases are slow after the check, and all credit the shop's wallet. */
    async function openShop() {
      const { connection: source } = await tablesOf(Wallet);
      await source.manager.insert(Wallet, { id: 1, balance: 0 });
      const tx = () => TransactionHost.getInstance().tx as EntityManager;
      const findPurchase = async (userId: number) =>
        (await tx().query(`SELECT * FROM payment WHERE name = 'user ${userId}'`))[0];
      const placeOrder = async (userId: number) => {
        await race.slowWork();
        await tx().increment(Wallet, { id: 1 }, 'balance', 1);
        return pay(tx(), `user ${userId}`);
      };
      class OrderService {
        @Locked('order:<0>:<1>')
        @Transactional<InstanceType<typeof TransactionalAdapterTypeOrm>>({ isolationLevel: 'READ COMMITTED' })
        async buy(...[userId]: [userId: number, voucherId: number]): Promise<unknown> {
          return (await findPurchase(userId)) ?? placeOrder(userId);
        }
      }
      return twoNodes(async () => {
        const providers = [{ provide: DataSource, useValue: source }];
        const sources = { module: class Database {}, global: true, providers, exports: [DataSource] };
        const adapter = new TransactionalAdapterTypeOrm({ dataSourceToken: DataSource });
        const imports = [sources, ClsModule.forRoot({ plugins: [new ClsPluginTransactional({ adapter })] })];
        const app = await fixture.module({ imports, providers: [OrderService], lock: { wait: '50s' } });
        return { locks: app.get(LockService), shop: app.get(OrderService) };
      });
    }

    test('sells one voucher for a double click', async () => {
      await race.repeat(await openShop(), async ({ shop }) => shop.buy(7, 9));
      expect(await database.payments()).toEqual(['user 7']);
    });

    test('rolls back if the lock is lost', async () => {
      const [one, other] = await openShop();
      const finish = await race.pause(async () => one.shop.buy(7, 9));
      await makeLost(one.locks, 'order:7:9');
      await other.shop.buy(7, 9);
      expect(await finish()).toMatchObject({ code: 'LOCK_LOST' });
      await one.shop.buy(7, 9);
      expect(await database.payments()).toEqual(['user 7']);
    });

    test('serves two users who update one row at the same time', async () => {
      const [one, other] = await openShop();
      const finish = await race.pause(async () => one.shop.buy(7, 9));
      await other.shop.buy(8, 9);
      await finish();
      expect(await database.payments()).toEqual(['user 7', 'user 8']);
    });
  });

  describe('lock inside a transaction', () => {
    const addLastInvoice = async (manager: EntityManager): Promise<void> => {
      const [last] = await manager.query('SELECT number FROM invoice ORDER BY number DESC FOR UPDATE');
      await manager.query(`INSERT INTO invoice (number) VALUES (${(last?.number ?? 0) + 1})`);
    };

    /** Returns a call for each of two nodes. It reads before it locks, and is slow before the commit. */
    async function invoicing(level: 'READ COMMITTED' | 'REPEATABLE READ', add: typeof addInvoice) {
      return twoNodes(async () => {
        const { source, locks } = await database.node();
        return async () =>
          source.transaction(level, async (manager) => {
            await manager.query('SELECT * FROM payment');
            await locks.run('invoice-number', async () => add(manager));
            await race.slowWork();
          });
      });
    }

    test('refuses a write after a read from an old snapshot', async () => {
      const [call] = await invoicing('REPEATABLE READ', addInvoice);
      await expect(call()).rejects.toMatchObject({ code: 'LOCK_TRANSACTION', reason: 'staleRead' });
      expect(await database.numbers()).toEqual([]);
    });

    test('gives each invoice its own number with READ COMMITTED', async () => {
      await race.overlap(...(await invoicing('READ COMMITTED', addInvoice)));
      expect(await database.numbers()).toEqual([1, 2]);
    });

    test("gives each invoice its own number with FOR UPDATE, unless MariaDB's snapshot isolation refuses it", async () => {
      const { source } = await database.node();
      const [setting] = await source.query<{ Value: string }[]>("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'");
      const isRefused = setting?.Value === 'ON';
      const [first, second] = await invoicing('REPEATABLE READ', addLastInvoice);
      const errors: unknown[] = [];
      await race.overlap(first, async () => second().catch((error: unknown) => errors.push(error)));
      expect(errors).toMatchObject(isRefused ? [{ errno: 1020 }] : []);
      expect(await database.numbers()).toEqual(isRefused ? [1] : [1, 2]);
    });

    test('is kept by holdLocksUntilCommit although it has opted out', async () => {
      const { OrdersModule } = await importRecipe<{ OrdersModule: Type }>(
        'docs/transaction-reference.md',
        'class OrdersModule',
      );
      const calls = await twoNodes(async () => {
        const { source, locks } = await database.node({ providers: [OrdersModule] });
        return async () =>
          source.transaction('READ COMMITTED', async (manager) => {
            await locks.run('invoice-number', async () => addInvoice(manager), { watchTransactions: false });
            await race.slowWork();
          });
      });
      await race.overlap(...calls);
      expect(await database.numbers()).toEqual([1, 2]);
    });
  });

  test('receipt is the only write that survives a lost lock', async () => {
    const { source, locks } = await database.node();
    const finish = await race.pause(async () =>
      locks.run('order:7', async () =>
        source.transaction(async (manager) => {
          await pay(manager, 'order');
          await race.slowWork();
          await locks.detached(async () => pay(source.manager, 'receipt'));
        }),
      ),
    );
    await makeLost(locks, 'order:7');
    expect(await finish()).toMatchObject({ code: 'LOCK_LOST' });
    expect(await database.payments()).toEqual(['receipt']);
  });
});
