import { describe, expect, test } from '@jest/globals';
import { LockTransactionError } from 'nestjs-redis-lock';
import { rejection } from '../../support/assertions/outcomes.js';
import { deferred } from '../../support/time/wait-for.js';
import { byHand, elsewhere, type Node, type OrmFixture } from './orm-fixture.js';

/** What holds on MySQL and MariaDB, whose default level is REPEATABLE READ. */
export function describeOldSnapshots(orms: OrmFixture, { hasByHand = false } = {}): void {
  const { nest, tables } = orms;
  const node = async () => orms.node({ wait: '5s' }, await orms.open(false));
  const STALE = { code: 'LOCK_TRANSACTION', reason: 'staleRead' };

  describe('under REPEATABLE READ', () => {
    test("a new lock is refused before its work, with the guide's rule first, and then the ORM's remedy", async () => {
      const { orm, locks } = await node();
      const charges: number[] = [];
      const error = await rejection(orm.transaction(async () => locks.run('invoice', () => charges.push(1))));
      expect(error).toMatchObject({
        ...STALE,
        message: expect.stringMatching(
          /update\. Put the keys on the method that begins the transaction.* Or give the outermost transaction \S.*[iI]solationLevel/,
        ),
      });
      expect([charges, await nest.lockedKeys(), orms.warned()]).toEqual([[], [], ['OLD_SNAPSHOT']]);
    });

    test('a refusal that is caught still stops the commit', async () => {
      const { orm, addInvoice } = await node();
      const catching = orm.transaction(async (tx) => [await orm.pay(tx, 'half'), await addInvoice(tx).catch(() => 0)]);
      await expect(catching).rejects.toThrow(LockTransactionError);
      expect(await tables.payments()).toEqual([]);
    });

    test.each<[string, (node: Node) => Promise<unknown>]>([
      [
        'is taken first',
        async ({ orm, service, addInvoice }) => service.locked(async () => orm.transaction(addInvoice)),
      ],
      [
        'has watchTransactions: false',
        async ({ orm, locks }) =>
          orm.transaction(async (tx) =>
            locks.run('invoice', () => orm.addInvoice(tx, 1), { watchTransactions: false }),
          ),
      ],
      [
        'is a permit',
        async ({ orm, locks }) =>
          orm.transaction(async (tx) => locks.semaphore('seats', { permits: 2 }).run(() => orm.addInvoice(tx, 1))),
      ],
      [
        'is that of an idempotent call',
        async ({ orm, service }) => orm.transaction(async (tx) => service.once(() => orm.addInvoice(tx, 1), tx)),
      ],
    ])('a lock passes if it %s', async (_, run) => {
      await run(await node());
      expect([await tables.numbers(), orms.warned()]).toEqual([[1], []]);
    });

    test('a transaction asks for its own level, also after its client has reported a safe one', async () => {
      const { orm, addInvoice } = await node();
      const late = async (sessionLevel: string) =>
        orm.transaction(async (tx) => [
          await orm.raw?.(tx, `SET SESSION TRANSACTION ISOLATION LEVEL ${sessionLevel}`),
          await addInvoice(tx),
        ]);
      await late('READ COMMITTED');
      await expect(late('REPEATABLE READ')).rejects.toMatchObject(STALE);
      await late('READ COMMITTED');
      expect(await tables.numbers()).toEqual([1, 2]);
    });

    test("a handed listener goes by the client's last reply, and its transaction's own decides the commit", async () => {
      const { orm, service, events } = await node();
      const add = async (tx: unknown) => orm.addInvoice(tx, (await orm.countInvoices(tx)) + 1);
      events.on('paid', ({ tx, heard }: { tx: unknown; heard: { resolve(outcome: unknown): void } }) =>
        heard.resolve(service.locked(async () => add(tx), tx).catch(() => undefined)),
      );
      const outcomes: unknown[] = [];
      for (const level of ['READ COMMITTED', 'REPEATABLE READ', 'READ COMMITTED', 'READ COMMITTED']) {
        const heard = deferred<unknown>();
        const emitter = orm.transaction(async (tx: unknown) => {
          await orm.raw?.(tx, `SET SESSION TRANSACTION ISOLATION LEVEL ${level}`);
          events.emit('paid', { tx, heard });
          await heard.promise;
          await orm.countInvoices(tx);
        });
        outcomes.push(
          await emitter.then(
            () => 'committed',
            ({ reason }: { reason: string }) => reason,
          ),
        );
      }
      expect([outcomes, await tables.numbers()]).toEqual([
        ['committed', 'staleRead', 'staleRead', 'committed'],
        [1, 2],
      ]);
    });

    test('READ COMMITTED lets a late lock see the previous update', async () => {
      const { orm, addInvoice } = await orms.node();
      await orm.transaction(async (tx) => {
        await orm.countInvoices(tx);
        await elsewhere(async () => orm.transaction(addInvoice));
        await addInvoice(tx);
      });
      expect(await tables.numbers()).toEqual([1, 2]);
    });

    test.each([
      ["passes if it doesn't use the transaction", false, 'ran'],
      ['is refused if it is handed it', true, 'staleRead'],
    ])('a listener %s', async (_, isHanded, outcome) => {
      const { orm, service, events } = await node();
      const heard = deferred<unknown>();
      events.on('paid', (event) =>
        heard.resolve(service.locked(() => 'ran', event).catch(({ reason }: { reason: string }) => reason)),
      );
      const [emitter] = await Promise.allSettled([
        orm.transaction(async (tx: unknown) => [events.emit('paid', { tx: isHanded && tx }), await heard.promise]),
      ]);
      expect([await heard.promise, emitter.status]).toEqual([outcome, isHanded ? 'rejected' : 'fulfilled']);
    });

    test("a listener's own transaction is refused, which the log shows although nobody sees the error", async () => {
      const { orm, addInvoice, events } = await node();
      const heard = deferred<unknown>();
      events.on('paid', () => heard.resolve(orm.transaction(addInvoice).catch(() => 'swallowed')));
      events.emit('paid');
      expect([await heard.promise, orms.warned(), await tables.numbers()]).toEqual(['swallowed', ['OLD_SNAPSHOT'], []]);
    });

    if (!hasByHand) return;

    test('a method that is handed a transaction without a callback is refused, also inside a later lock', async () => {
      const { orm, service, locks } = await node();
      const handed = async (tx: unknown) => service.locked(async () => orm.pay(tx, 'stale'), tx);
      await expect(byHand(orm, handed)).rejects.toMatchObject(STALE);
      await expect(byHand(orm, async (tx) => locks.run('invoice', async () => handed(tx)))).rejects.toMatchObject(
        STALE,
      );
      await service.locked(async () => byHand(orm, handed));
      expect(await tables.payments()).toHaveLength(1);
    });

    test('such a transaction passes with READ COMMITTED', async () => {
      const { orm, service } = await orms.node();
      await byHand(orm, async (tx) => service.locked(async () => orm.pay(tx, 'paid'), tx));
      expect(await tables.payments()).toEqual(['paid']);
    });
  });
}
