import { describe, expect, test } from '@jest/globals';
import { Controller, Post, Req, type CallHandler, type ExecutionContext } from '@nestjs/common';
import { holdLocks, IdempotentHandler, LockLostError } from 'nestjs-redis-lock';
import { makeLost } from 'nestjs-redis-lock/testing';
import { from, lastValueFrom } from 'rxjs';
import { deferred } from '../../support/time/wait-for.js';
import { upTo } from '../support/database.js';
import { Declined } from '../support/openers.js';
import { decline, elsewhere, type Node, type OrmFixture } from './orm-fixture.js';

/** What holds with every ORM whose statements the library doesn't see. */
export function describeOrmRules(orms: OrmFixture): void {
  const { nest, tables, name } = orms;

  test('is named in the debug lines of the startup', async () => {
    await orms.node();
    const line = nest.logs.of('debug').find((each) => each.startsWith('Watching the transactions of '));
    expect(line).toContain(name === 'Mongoose' ? 'MongoDB' : name.replace(/ \d/, ''));
  });

  test('a transaction without a lock passes on its result, its error and the frames of its callers', async () => {
    const { orm } = await orms.node();
    const [value, error] = [{}, new Declined()];
    expect(await orm.transaction(async () => value)).toBe(value);
    await expect(orm.transaction(async () => Promise.reject(error))).rejects.toBe(error);
    async function outerCaller(): Promise<void> {
      await orm.transaction(async (tx) => [await orm.countInvoices(tx), decline()]);
    }
    await expect(outerCaller()).rejects.toMatchObject({ stack: expect.stringContaining('outerCaller') });
    expect(orms.warned()).toEqual([]);
  });

  describe('a plain lock', () => {
    test('lasts until the commit, and later calls re-enter it', async () => {
      const nodes = [await orms.node(), await orms.node()];
      await Promise.all(
        upTo(6).map(async (call) => {
          const { orm, addInvoice } = nodes[call % 2]!;
          await orm.transaction(async (tx) => {
            await addInvoice(tx);
            expect(await nest.isLocked('invoice')).toBe(true);
            await addInvoice(tx);
          });
        }),
      );
      expect([await tables.numbers(), orms.warned(), await nest.lockedKeys()]).toEqual([upTo(12), [], []]);
    });

    test('lasts until the rollback, although tx was not used under it', async () => {
      const { orm, service } = await orms.node();
      let kept: string[] = [];
      const failing = orm.transaction(async () => {
        await service.locked(() => undefined);
        kept = await nest.lockedKeys();
        decline();
      });
      await expect(failing).rejects.toThrow(Declined);
      expect([kept, await nest.lockedKeys()]).toEqual([['invoice'], []]);
    });

    test('that is taken first is re-entered inside', async () => {
      const { orm, service, addInvoice, locks } = await orms.node({ wait: '2s' });
      await service.locked(async () => orm.transaction(addInvoice));
      await locks.run('invoice', () => orm.transaction(addInvoice));
      expect(await tables.numbers()).toEqual([1, 2]);
    });

    test('lasts until the commit if it is handed tx outside the context of the callback', async () => {
      const { orm, service } = await orms.node({ wait: '2s' });
      const call = async (tx: unknown) => elsewhere(async () => service.locked(() => 1, tx));
      const kept = await orm.transaction(async (tx) => [await call(tx), await call(tx), await nest.lockedKeys()]);
      expect([kept, await nest.lockedKeys()]).toEqual([[1, 1, ['invoice']], []]);
    });

    test('lets a call that nobody awaits in only after the commit', async () => {
      const { orm, service, addInvoice } = await orms.node();
      let stray: Promise<unknown> | undefined;
      await orm.transaction(async (tx) => {
        await addInvoice(tx);
        stray = service.locked(async () => tables.numbers());
        await orm.addInvoice(tx, (await orm.countInvoices(tx)) + 1);
      });
      expect(await stray).toEqual([1, 2]);
    });

    test.each<[string, (node: Node) => Promise<unknown>]>([
      ['watchTransactions: false', async ({ locks }) => locks.run('invoice', () => 1, { watchTransactions: false })],
      ['locks.detached()', async ({ locks, service }) => locks.detached(async () => service.locked(() => 1))],
    ])('ends with its call under %s', async (_, call) => {
      const node = await orms.node();
      expect(await node.orm.transaction(async () => call(node).then(async () => nest.lockedKeys()))).toEqual([]);
    });
  });

  describe.each([true, false])('if tx is handed: %s', (isHanded) => {
    test('that decides whether a read lock is kept', async () => {
      const { orm, service } = await orms.node();
      const read = async (tx: unknown) =>
        service.reading(() => 1, isHanded && tx).then(async () => nest.isLocked('invoice'));
      expect(await orm.transaction(read)).toBe(isHanded);
    });

    test("that decides whether a listener's lock is kept", async () => {
      const { orm, service, events } = await orms.node();
      const heard = deferred<unknown>();
      events.on('paid', (event) => heard.resolve(service.locked(() => 1, event)));
      const emit = async (tx: unknown) => {
        events.emit('paid', { tx: isHanded && tx });
        return heard.promise.then(async () => nest.isLocked('invoice'));
      };
      expect(await orm.transaction(emit)).toBe(isHanded);
    });
  });

  test.each([{ mode: 'write' as const }, {}])('a kept read lock makes way for its own lock with %j', async (kind) => {
    const { orm, service, locks } = await orms.node();
    await orm.transaction(async (tx) => {
      await service.reading(async () => orm.countInvoices(tx), tx);
      await locks.run('invoice', async () => orm.addInvoice(tx, 1), { ...kind, wait: 0 });
    });
    expect([await tables.numbers(), await nest.isLocked('invoice')]).toEqual([[1], false]);
  });

  describe('a lost lock stops the commit', () => {
    test('inside the transaction, even if nobody has noticed', async () => {
      const { orm, addInvoice } = await orms.node();
      const losing = orm.transaction(async (tx) => [
        await addInvoice(tx),
        await nest.redis.del(nest.redisKey('invoice')),
      ]);
      await expect(losing).rejects.toThrow(LockLostError);
      expect(await tables.numbers()).toEqual([]);
    });

    test('around the transaction, except in locks.detached()', async () => {
      const { orm, service, locks } = await orms.node();
      const losing = service.locked(async () => {
        await makeLost(locks, 'invoice');
        await locks.detached(async () => orm.transaction(async (tx) => orm.pay(tx, 'receipt')));
        await orm.transaction(async (tx) => orm.pay(tx, 'late'));
      });
      await expect(losing).rejects.toThrow(LockLostError);
      expect(await tables.payments()).toEqual(['receipt']);
    });

    test('in an "await using" block', async () => {
      const { orm, locks } = await orms.node();
      const block = async () => {
        await using lock = await locks.acquire('invoice');
        await orm.transaction(async (tx) => [await orm.pay(tx, 'late'), await makeLost(locks, lock.key)]);
      };
      await expect(block()).rejects.toThrow(LockLostError);
      expect(await tables.payments()).toEqual([]);
    });
  });

  describe('an idempotent call', () => {
    /** Rolls back once, and then commits twice. */
    async function retried(pay: (attempt: string, end: () => unknown) => Promise<unknown>): Promise<string[]> {
      await expect(pay('undone', decline)).rejects.toThrow(Declined);
      for (const attempt of ['retry', 'repeat']) await pay(attempt, () => undefined);
      return tables.payments();
    }

    test.each([
      ['as an argument', (tx: unknown) => tx],
      ['in a field', (tx: unknown) => ({ user: 1, tx })],
    ])('that is handed tx %s runs again after a rollback, which is logged', async (_, hand) => {
      const { orm, service } = await orms.node();
      const pay = async (attempt: string, end: () => unknown) =>
        orm.transaction(async (tx) => [await service.once(async () => orm.pay(tx, attempt), hand(tx)), end()]);
      expect([await retried(pay), orms.warned()]).toEqual([['retry'], ['RESULT_NOT_RECORDED']]);
      expect(nest.logs.of('warn')).toEqual([expect.stringContaining('"watchTransactions: false"')]);
    });

    test('inside holdLocks runs again after a rollback', async () => {
      const { orm, service } = await orms.node();
      const pay = async (attempt: string, end: () => unknown) =>
        holdLocks(async () =>
          orm.transaction(async (tx) => [await service.once(async () => orm.pay(tx, attempt)), end()]),
        );
      expect([await retried(pay), orms.warned()]).toEqual([['retry'], []]);
    });

    test('that is handed tx inside holdLocks is told a remedy that works there', async () => {
      const { orm, service, locks } = await orms.node();
      const charges: string[] = [];
      const charge = async (attempt: string, tx: unknown) => service.once(async () => charges.push(attempt), tx);
      const inHold = async (work: (tx: unknown) => Promise<unknown>, end: () => unknown) =>
        holdLocks(async () => orm.transaction(async (tx) => [await work(tx), end()]));
      await expect(inHold(async (tx) => charge('first', tx), decline)).rejects.toThrow(Declined);
      expect(nest.logs.of('warn')).toEqual([expect.stringMatching(/^\[RESULT_NOT_RECORDED].*locks\.detached\(\)/)]);
      await retried(async (attempt, end) => inHold(async (tx) => locks.detached(async () => charge(attempt, tx)), end));
      expect(charges).toEqual(['first', 'undone']);
    });

    test('that is not handed tx runs once, and logs both remedies, even if it calls a method that is', async () => {
      const { orm, service } = await orms.node();
      const charges: string[] = [];
      const charge = async (attempt: string, tx: unknown) => service.locked(() => charges.push(attempt), tx);
      await retried(async (attempt, end) =>
        orm.transaction(async (tx) => [await service.once(async () => charge(attempt, tx)), end()]),
      );
      expect(charges).toEqual(['undone']);
      expect(nest.logs.of('warn')).toEqual([
        expect.stringMatching(/^\[RECORDED_BEFORE_COMMIT] Service\.once.*holdLocks\(\).*"watchTransactions: false"/),
      ]);
    });

    test('with watchTransactions: false runs once and quietly, although it is handed tx', async () => {
      const { orm, service } = await orms.node();
      const charges: string[] = [];
      await retried(async (attempt, end) =>
        orm.transaction(async (tx) => [await service.charge(() => charges.push(attempt), tx), end()]),
      );
      expect([charges, orms.warned()]).toEqual([['undone'], []]);
    });

    test("keeps what its own transaction has committed, although holdLocks' work then throws", async () => {
      const { orm, service } = await orms.node();
      const pay = async (attempt: string, end: () => unknown) =>
        holdLocks(async () => [
          await orm.transaction(async (tx) => service.once(async () => orm.pay(tx, attempt), tx)),
          end(),
        ]);
      expect(await retried(pay)).toEqual(['undone']);
    });
  });

  describe("@IdempotentHandler in an interceptor's transaction", () => {
    async function serve(inHandler: () => Promise<unknown>, afterHandler: () => unknown) {
      const orm = await orms.open();
      @Controller()
      class Payments {
        @Post()
        @IdempotentHandler('pay')
        async pay(@Req() { tx }: { tx: unknown }): Promise<object> {
          await orm.pay(tx, 'paid');
          await inHandler();
          return {};
        }
      }
      const intercept = (context: ExecutionContext, next: CallHandler) =>
        from(
          orm.transaction(async (tx: unknown) => {
            Object.assign(context.switchToHttp().getRequest<object>(), { tx });
            const body: unknown = await lastValueFrom(next.handle());
            afterHandler();
            return body;
          }),
        );
      const server = await nest.server({
        ...orms.partsWith(orm),
        controllers: [Payments],
        configure: (app) => app.useGlobalInterceptors({ intercept }),
      });
      return async () => (await server.post('/', {}, { 'idempotency-key': 'k' })).status;
    }

    test.each([
      ['its lock is lost', true],
      ['the interceptor rolls back', false],
    ])('pays once if %s', async (_, isLost) => {
      let isFirst = true;
      const lose = async () => nest.redis.del(...(await nest.lockedKeys()).map((key) => nest.redisKey(key)));
      const post = await serve(
        async () => isFirst && isLost && lose(),
        () => isFirst && !isLost && decline(),
      );
      const statuses = [await post()];
      isFirst = false;
      statuses.push(await post(), await post());
      expect([statuses, await tables.payments()]).toEqual([[500, 201, 201], ['paid']]);
    });
  });
}

/** What holds with each of those ORMs that has savepoints. */
export function describeSavepoints(orms: OrmFixture): void {
  test('a savepoint re-enters the locks of its transaction, and leaves its own to it', async () => {
    const { orm, addInvoice } = await orms.node({ wait: '2s' });
    await orm.transaction(async (tx) => {
      await orm.savepoint?.(tx, addInvoice);
      expect(await orms.nest.lockedKeys()).toEqual(['invoice']);
      await orm.savepoint?.(tx, addInvoice);
    });
    expect(await orms.tables.numbers()).toEqual([1, 2]);
  });

  test('the rollback of a savepoint, or of the transaction around it, drops a result', async () => {
    const { orm, service } = await orms.node();
    const pay = async (tx: unknown, attempt: string, end = (): void => undefined) =>
      orm.savepoint?.(tx, async (inner) => [await service.once(async () => orm.pay(inner, attempt), inner), end()]);
    await orm.transaction(async (tx) => expect(pay(tx, 'undone', decline)).rejects.toThrow(Declined));
    await expect(orm.transaction(async (tx) => [await pay(tx, 'undone too'), decline()])).rejects.toThrow(Declined);
    for (const attempt of ['retry', 'repeat']) await orm.transaction(async (tx) => pay(tx, attempt));
    expect(await orms.tables.payments()).toEqual(['retry']);
  });
}
