import { describe, expect, test } from '@jest/globals';
import { Controller, Post, Req, type CallHandler, type ExecutionContext } from '@nestjs/common';
import { holdLocks, LockedHandler, LockLostError } from 'nestjs-redis-lock';
import { from, lastValueFrom } from 'rxjs';
import { deferred } from '../../support/time/wait-for.js';
import { upTo } from '../support/database.js';
import { Declined } from '../support/openers.js';
import { byHand, decline, elsewhere, type Node, type OrmFixture } from './orm-fixture.js';

/** What holds with each ORM that has transactions without a callback. */
export function describeByHand(orms: OrmFixture): void {
  const { nest, tables } = orms;
  const addInvoice = async ({ orm, service }: Node, tx: unknown, handed: unknown = tx) =>
    service.locked(async () => orm.addInvoice(tx, (await orm.countInvoices(tx)) + 1), handed);

  describe('a transaction without a callback', () => {
    test('keeps the lock of a method that is handed it, and lets in the next one that is', async () => {
      const nodes = [await orms.node(), await orms.node()];
      await Promise.all(
        upTo(6).map(async (call) => {
          const node = nodes[call % 2]!;
          await byHand(node.orm, async (tx) => {
            await addInvoice(node, tx);
            expect(await nest.isLocked('invoice')).toBe(true);
            await elsewhere(async () => addInvoice(node, tx, { user: 1, tx }));
          });
        }),
      );
      expect([await tables.numbers(), orms.warned(), await nest.lockedKeys()]).toEqual([upTo(12), [], []]);
    });

    test('does so for a method that returns an Observable', async () => {
      const { orm, service } = await orms.node({ wait: '2s' });
      const call = async (tx: unknown) => lastValueFrom(service.observed(() => 1, tx));
      const kept = await byHand(orm, async (tx) => [await call(tx), await call(tx), await nest.lockedKeys()]);
      expect(kept).toEqual([1, 1, ['invoice']]);
    });

    test('does so for @LockedHandler, if the request has it', async () => {
      const orm = await orms.open();
      @Controller()
      class Payments {
        @Post()
        @LockedHandler('invoice')
        async pay(@Req() { tx }: { tx: unknown }): Promise<void> {
          await orm.pay(tx, 'paid');
        }
      }
      let kept: string[] = [];
      const intercept = (context: ExecutionContext, next: CallHandler) =>
        from(
          byHand(orm, async (tx) => {
            Object.assign(context.switchToHttp().getRequest<object>(), { tx });
            await lastValueFrom(next.handle());
            kept = await nest.lockedKeys();
          }),
        );
      const configure = (app: { useGlobalInterceptors(each: object): unknown }) =>
        app.useGlobalInterceptors({ intercept });
      const server = await nest.server({ ...orms.partsWith(orm), controllers: [Payments], configure });
      const { status } = await server.post('/', {});
      expect([status, kept, await nest.lockedKeys(), await tables.payments()]).toEqual([
        201,
        ['invoice'],
        [],
        ['paid'],
      ]);
    });

    test('stores a result only if it commits', async () => {
      const { orm, service } = await orms.node();
      const pay = async (attempt: string, end = (): void => undefined) =>
        byHand(orm, async (tx) => [await service.once(async () => orm.pay(tx, attempt), tx), end()]);
      await expect(pay('undone', decline)).rejects.toThrow(Declined);
      expect(await nest.lockedKeys()).toEqual([]);
      for (const attempt of ['retry', 'repeat']) await pay(attempt);
      expect(await tables.payments()).toEqual(['retry']);
    });

    test("is rolled back if a lock was lost, and the app's own rollback doesn't hide that", async () => {
      const node = await orms.node();
      const losing = byHand(node.orm, async (tx) => [
        await addInvoice(node, tx),
        await nest.redis.del(nest.redisKey('invoice')),
      ]);
      await expect(losing).rejects.toThrow(LockLostError);
      expect(await tables.numbers()).toEqual([]);
    });

    test('under a lock lets nested calls in, and keeps that lock if it outlasts it', async () => {
      const node = await orms.node({ wait: '2s' });
      const { commit } = (await node.service.locked(async () => {
        const begun = await node.orm.begin!();
        await addInvoice(node, begun.tx);
        await addInvoice(node, begun.tx, null);
        return begun;
      })) as { commit: () => Promise<void> };
      expect(await nest.lockedKeys()).toEqual(['invoice']);
      await commit();
      expect([await tables.numbers(), await nest.lockedKeys()]).toEqual([[1, 2], []]);
    });

    test('under a lock takes turns with a parallel one', async () => {
      const node = await orms.node();
      await node.service.locked(async () =>
        Promise.all(upTo(3).map(async () => byHand(node.orm, async (tx) => addInvoice(node, tx)))),
      );
      expect(await tables.numbers()).toEqual([1, 2, 3]);
    });

    test('under a lock lets no second call in beside one that still runs at the commit', async () => {
      const node = await orms.node();
      const steps: string[] = [];
      const [entered, mayEnd] = [deferred(), deferred()];
      const call = async (work: () => unknown) => node.service.locked(work);
      const first = async () => call(async () => [entered.resolve(), await mayEnd.promise, steps.push('first')]);
      const second = async (commit: () => Promise<unknown>) => {
        await entered.promise;
        await commit();
        await Promise.all([call(() => steps.push('second')), nest.isLocked('invoice').then(() => mayEnd.resolve())]);
      };
      await call(async () => {
        const { tx, commit } = await node.orm.begin!();
        await addInvoice(node, tx);
        await Promise.all([first(), second(commit)]);
      });
      expect([steps, orms.warned()]).toEqual([['first', 'second'], []]);
    });

    test('under a lock may commit between two calls of a parallel transaction with a callback', async () => {
      const { orm, service } = await orms.node({ wait: '2s' });
      const pay = async (tx: unknown, attempt: string) => service.locked(async () => orm.pay(tx, attempt), tx);
      await service.locked(async () => {
        const { tx, commit } = await orm.begin!();
        await pay(tx, 'by hand');
        await orm.transaction(async (own) => [await pay(own, 'before'), await commit(), await pay(own, 'after')]);
      });
      expect((await tables.payments()).toSorted()).toEqual(['after', 'before', 'by hand']);
    });

    test('under a lock keeps the turn of a call that a transaction with a callback keeps too', async () => {
      const node = await orms.node({ wait: '2s' });
      const { orm, service } = node;
      await service.locked(async () =>
        byHand(orm, async (tx) => {
          await orm.transaction(async (own) => {
            await service.locked(async () => addInvoice(node, tx), own);
            await addInvoice(node, tx);
            await addInvoice(node, tx, null);
          });
          await addInvoice(node, tx);
        }),
      );
      expect(await tables.numbers()).toEqual(upTo(4));
    });

    test('under a lock lets in calls from a transaction with a callback, and the calls after that', async () => {
      const node = await orms.node({ wait: '2s' });
      const { orm, service } = node;
      await service.locked(async () =>
        byHand(orm, async (tx) => {
          await addInvoice(node, tx);
          await orm.transaction(async (own) => service.locked(async () => orm.pay(own, 'own'), own));
          await service.locked(async () => orm.transaction(async (own) => service.locked(() => 1, own)));
          await addInvoice(node, tx, null);
        }),
      );
      expect([await tables.numbers(), await tables.payments()]).toEqual([[1, 2], ['own']]);
    });

    test('under a lock leaves the warning for a call that outlives the holder', async () => {
      const node = await orms.node();
      const [entered, mayEnd] = [deferred(), deferred()];
      const work = async () => [entered.resolve(), await mayEnd.promise];
      let late: Promise<unknown> | undefined;
      await node.service.locked(async () =>
        byHand(node.orm, async (tx) => {
          await addInvoice(node, tx);
          late = node.locks.run('invoice', work, { reentrant: true });
          await entered.promise;
        }),
      );
      mayEnd.resolve();
      await late;
      expect(orms.warned()).toEqual(['NESTED_CALL_NOT_AWAITED']);
    });

    test('lets in a listener that is handed it', async () => {
      const node = await orms.node({ wait: '5s' });
      const heard = deferred<unknown>();
      node.events.on('paid', (tx) => heard.resolve(addInvoice(node, tx)));
      await byHand(node.orm, async (tx) => [
        await node.service.locked(() => node.events.emit('paid', tx), tx),
        await heard.promise,
      ]);
      expect(await tables.numbers()).toEqual([1]);
    });

    test.each([
      ['a plain lock', 'locked'],
      ['a read lock', 'reading'],
    ] as const)('says why a call is skipped while it keeps %s, but not while a call runs', async (_, method) => {
      const { orm, service, locks } = await orms.node();
      const skip = async () =>
        elsewhere(async () =>
          method === 'locked' ? locks.tryRun('invoice', () => 1) : locks.readWrite('invoice').write.tryRun(() => 1),
        );
      await byHand(orm, async (tx) => {
        await service[method](() => 1, tx);
        expect([await service[method](skip, tx), orms.warned()]).toMatchObject([{ ran: false }, []]);
        expect(await skip()).toMatchObject({ ran: false });
      });
      expect(nest.logs.of('warn')).toEqual([
        expect.stringMatching(/^\[KEPT_BY_TRANSACTION].*skipped.*pass it the transaction/),
      ]);
    });

    test('makes a call that is not handed it wait, unless it is inside holdLocks', async () => {
      const node = await orms.node();
      const work = async (tx: unknown) => [
        await addInvoice(node, tx),
        await node.locks.run('invoice', () => 1, { wait: '1s' }),
      ];
      await expect(byHand(node.orm, work)).rejects.toMatchObject({ code: 'LOCK_TIMEOUT' });
      expect(nest.logs.of('warn')).toEqual([
        expect.stringMatching(/^\[KEPT_BY_TRANSACTION].*pass it the transaction.*holdLocks/),
      ]);
      await holdLocks(async () => [await byHand(node.orm, work), await byHand(node.orm, work)]);
      expect(await tables.numbers()).toEqual([1, 2]);
    });

    test('keeps nothing of a call in locks.detached(), or after its end', async () => {
      const { orm, service, locks } = await orms.node();
      const ended = await byHand(orm, async (tx) => {
        await locks.detached(async () => service.locked(() => 1, tx));
        expect(await nest.lockedKeys()).toEqual([]);
        return { tx };
      });
      await service.locked(() => 1, ended.tx);
      expect(await nest.lockedKeys()).toEqual([]);
    });
  });
}
