import { describe, expect, test } from '@jest/globals';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { Locked, type LockService } from 'nestjs-redis-lock';
import { defer, lastValueFrom } from 'rxjs';
import type { EntityManager } from 'typeorm';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { rejection } from '../support/assertions/outcomes.js';
import { describeWithMariadb, describeWithRedis } from '../support/servers/redis.js';
import { deferred } from '../support/time/wait-for.js';
import { addInvoice, DatabaseFixture, nextNumber, pay, type NodeParts } from './support/database.js';
import { EARLIER_READ, outcomeOf, READ } from './support/invoices.js';
import { OPENERS, rolledBack, type Opener } from './support/openers.js';

type Work = (manager: EntityManager, locks: LockService) => Promise<unknown>;

class Listeners {
  @OnEvent('locked')
  @Locked('invoice')
  async locked(work: () => Promise<unknown>): Promise<void> {
    await work();
  }

  @OnEvent('plain')
  async plain(work: () => Promise<unknown>): Promise<void> {
    await work();
  }
}

/** The transactions that don't show which calls they await. */
const HIDING: [string, Opener][] = [
  ['a query runner', OPENERS['a query runner']],
  [
    'an interceptor',
    async (source, work) => source.transaction(async (manager) => lastValueFrom(defer(() => work(manager)))),
  ],
];

describeWithRedis('A listener inside a transaction', () => {
  describeWithMariadb('on MariaDB', () => {
    const fixture = NestFixture.use();
    const database = DatabaseFixture.use(fixture);

    async function node(lock?: NodeParts['lock']) {
      const parts = await database.node({ imports: [EventEmitterModule.forRoot()], providers: [Listeners], lock });
      const events = parts.app.get(EventEmitter2);
      /** Resolves with the outcome of the listener's work. */
      const emit = async (event: string, work: () => Promise<unknown>) => {
        const ended = deferred<string>();
        events.emit(event, async () => outcomeOf(work()).then((outcome) => ended.resolve(outcome)));
        return ended.promise;
      };
      return { ...parts, emit };
    }

    describe("that reads from its emitter's old snapshot", () => {
      const lockedRead: Work = async (manager, locks) => locks.run('invoice', async () => nextNumber(manager));

      test.each<[string, string, Work, string, string[]]>([
        ['and only reads', 'locked', nextNumber, 'committed', ['emitter']],
        ['and then writes', 'locked', addInvoice, 'staleRead', ['emitter']],
        [
          'and then writes on another connection',
          'locked',
          async (manager) => [await nextNumber(manager), await manager.dataSource.manager.transaction(addInvoice)],
          'staleRead',
          ['emitter'],
        ],
        [
          'and writes after its locked call',
          'plain',
          async (manager, locks) => [await lockedRead(manager, locks), await pay(manager, 'listener')],
          'staleRead',
          ['emitter'],
        ],
        [
          'between two writes',
          'locked',
          async (manager) => [await pay(manager, 'half'), await addInvoice(manager)],
          'staleRead',
          [],
        ],
        [
          'after its last write',
          'locked',
          async (manager) => [await pay(manager, 'listener'), await nextNumber(manager)],
          'committed',
          ['emitter', 'listener'],
        ],
      ])('%s has all of its work committed, or none', async (_, event, work, outcome, payments) => {
        const { source, locks, emit } = await node();
        let listener: string | undefined;
        const emitter = source.transaction(async (manager) => {
          await manager.query(EARLIER_READ);
          listener = await emit(event, async () => work(manager, locks));
          await pay(manager, 'emitter');
        });
        expect([await outcomeOf(emitter), listener]).toEqual([
          payments.length > 0 ? 'committed' : 'staleRead',
          outcome,
        ]);
        expect([await database.payments(), await database.numbers()]).toEqual([payments, []]);
      });

      test.each([
        ['a function with a parameter', (reply: unknown) => reply, 'staleRead'],
        ['a function without one', () => undefined, 'committed'],
        ['a class', Promise, 'committed'],
        ['the data source', undefined, 'committed'],
      ])("decides its emitter's next write if the event has %s", async (_, field, outcome) => {
        const { source, app } = await node();
        const emitter = source.transaction(async (manager) => {
          await manager.query(EARLIER_READ);
          const read = deferred<number>();
          app
            .get(EventEmitter2)
            .emit('locked', async () => read.resolve(await nextNumber(manager)), field ? { field } : source);
          await pay(manager, `invoice ${await read.promise}`);
        });
        expect(await outcomeOf(emitter)).toBe(outcome);
      });

      test('makes an emitAsync that the transaction awaits reject, but no other', async () => {
        const { source, app } = await node();
        const outcomes: string[] = [];
        for (const isAwaited of [true, false]) {
          const emitter = source.transaction(async (manager) => {
            await manager.query(EARLIER_READ);
            const emitting = outcomeOf(app.get(EventEmitter2).emitAsync('locked', async () => nextNumber(manager)));
            // A callback hides that the transaction waits.
            const hidden = async () =>
              new Promise<string>((resolve) => void emitting.then((outcome) => resolve(outcome)));
            outcomes.push(await (isAwaited ? emitting : hidden()));
            await pay(manager, 'emitter');
          });
          outcomes.push(await outcomeOf(emitter));
        }
        expect(outcomes).toEqual(['staleRead', 'staleRead', 'committed', 'staleRead']);
      });

      test("prevents a write by the listener of its own event, but not by that of the emitter's next one", async () => {
        const { source, locks, emit } = await node();
        const outcomes: string[] = [];
        await source.transaction(async (manager) => {
          await manager.query(EARLIER_READ);
          const hasEnded = deferred();
          let next!: Promise<string>;
          await emit('locked', async () => {
            await nextNumber(manager);
            const write = async () => hasEnded.promise.then(async () => pay(manager, 'stale'));
            next = locks.detached(async () => emit('plain', write));
          });
          // Its lock is kept, and its call has ended.
          await manager.query('SELECT 1').then(() => hasEnded.resolve());
          outcomes.push(await next, await emit('plain', async () => pay(manager, 'audit')));
        });
        expect([outcomes, await database.payments()]).toEqual([['staleRead', 'committed'], ['audit']]);
      });

      test("under its emitter's lock can't write, while the emitter can", async () => {
        const { source, locks, emit } = await node();
        await source.transaction(async (manager) => {
          await manager.query(EARLIER_READ);
          await locks.run('payment', async () => {
            expect(await emit('plain', async () => addInvoice(manager))).toBe('staleRead');
            const elsewhere = async () => [await nextNumber(manager), await pay(source.manager, 'stale')];
            expect(await emit('plain', elsewhere)).toBe('staleRead');
            const passedOn = async () => {
              await nextNumber(manager);
              expect(await emit('plain', async () => pay(source.manager, 'stale'))).toBe('staleRead');
              await source.transaction(async (own) => pay(own, 'own'));
            };
            expect(await emit('plain', passedOn)).toBe('committed');
            await pay(manager, 'emitter');
          });
        });
        expect(await database.payments()).toEqual(['emitter', 'own']);
      });

      test("with a handle doesn't guard the reads of its emitter", async () => {
        const { source, locks, emit } = await node();
        await source.transaction(async (manager) => {
          await manager.query(EARLIER_READ);
          let release!: () => Promise<unknown>;
          await emit('plain', async () => locks.acquire('mail').then((lock) => (release = async () => lock.release())));
          await addInvoice(manager);
          await release();
        });
        expect(await database.numbers()).toEqual([1]);
      });
    });

    test('follows another listener into the kept lock, so that a rollback undoes both', async () => {
      const { source, emit } = await node();
      await rolledBack(
        async (work) => source.transaction(work),
        async (manager) => {
          const add = async () => emit('locked', async () => addInvoice(manager));
          expect([...(await Promise.all([add(), add()])), await nextNumber(manager)]).toEqual([
            'committed',
            'committed',
            3,
          ]);
        },
      );
      expect(await database.numbers()).toEqual([]);
    });

    test('with a transaction of its own that has written gets only the default wait', async () => {
      const { source, locks, emit } = await node({ wait: '200ms' });
      await fixture.lockElsewhere('invoice');
      const work = async (manager: EntityManager) => [
        await pay(manager, 'row'),
        await locks.run('invoice', () => 'ran'),
      ];
      expect(await emit('plain', async () => source.transaction(work))).toMatch(/^Lock(Timeout|Unavailable)Error/);
    }, 30_000);

    test('reads current rows behind the COMMIT', async () => {
      const { source, emit } = await node();
      const [hasLock, isCommitting] = [deferred(), deferred()];
      source.subscribers.push({
        beforeQuery: ({ query }) => void (query === 'COMMIT' && setImmediate(isCommitting.resolve)),
      });
      let listener!: Promise<string>;
      await source.transaction(async (manager) => {
        await manager.query(EARLIER_READ);
        listener = emit('locked', async () => {
          hasLock.resolve();
          await isCommitting.promise;
          await manager.query(READ);
          await pay(source.manager, 'listener');
        });
        await hasLock.promise;
      });
      expect([await listener, await database.payments()]).toEqual(['committed', ['listener']]);
    });

    describe.each(HIDING)('of %s, which keeps a lock', (_, open) => {
      const once = { wait: 0 };

      test('lets the next call in, but not a listener', async () => {
        const { source, locks, emit } = await node();
        let refusal: unknown;
        await open(source, async (manager) => {
          await locks.run('invoice', async () => addInvoice(manager));
          await emit('plain', async () => (refusal = await rejection(locks.run('invoice', () => 'entered', once))));
          await locks.run('invoice', async () => addInvoice(manager), once);
        });
        expect([refusal, await database.numbers()]).toMatchObject([{ code: 'LOCK_BUSY' }, [1, 2]]);
      });

      test("that a listener took doesn't let in another listener after the transaction's own call", async () => {
        const { source, locks, emit } = await node();
        await open(source, async (manager) => {
          await emit('plain', async () => locks.run('invoice', async () => addInvoice(manager)));
          await locks.run('invoice', async () => addInvoice(manager));
          expect(await emit('plain', async () => locks.run('invoice', () => 'entered', once))).toMatch(
            /^LockBusyError/,
          );
        });
      });

      test('runs a locked listener after the commit', async () => {
        const { source, locks, emit } = await node();
        let listener!: Promise<string>;
        await open(source, async (manager) => {
          await locks.run('invoice', async () => addInvoice(manager));
          listener = emit('locked', async () => addInvoice(source.manager));
          await locks.run('invoice', async () => addInvoice(manager));
        });
        expect([await listener, await database.numbers()]).toEqual(['committed', [1, 2, 3]]);
      });

      test("doesn't let in a callback that the locked call has left behind", async () => {
        const { source, locks } = await node();
        await open(source, async (manager) => {
          const hasEnded = deferred();
          let late!: Promise<unknown>;
          await locks.run('invoice', async () => {
            late = hasEnded.promise.then(async () => locks.run('invoice', () => 'entered', once));
            await addInvoice(manager);
          });
          hasEnded.resolve();
          expect(await rejection(late)).toMatchObject({ code: 'LOCK_BUSY' });
        });
      });

      test("doesn't let in a call of a newer transaction, which would miss its writes", async () => {
        const { source, locks } = await node();
        await open(source, async (manager) => {
          await locks.run('invoice', async () => addInvoice(manager));
          const newer = source.transaction(async () => locks.run('invoice', () => 'entered', once));
          expect(await rejection(newer)).toMatchObject({ code: 'LOCK_BUSY' });
        });
      });
    });
  });
});
