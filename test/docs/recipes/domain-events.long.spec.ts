import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { EventEmitter2, OnEvent } from '@nestjs/event-emitter';
import { LockService } from 'nestjs-redis-lock';
import type { DataSource } from 'typeorm';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { ChildProcess } from '../../support/processes/child-process.js';
import { describeWithMariadb, sharedRedisUrl } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { TransactionHost } from '../../transactions/support/cls.js';
import { DatabaseFixture } from '../../transactions/support/database.js';
import { compile, temporaryFolder } from '../run.js';
import { Race, twoNodes } from './race.js';
import { blockOf } from './recipe.js';

// Jest can load its packages only after `cls.js`.
const { importsFor } = await import('./domain-events-app.mjs');

type Orders = Type<{ pay(orderId: number): Promise<void> }>;

describeWithMariadb('The guide to domain events:', () => {
  const fixture = NestFixture.use();
  const database = DatabaseFixture.use(fixture);
  const race = new Race(fixture);
  const book = jest.fn<(orderId: number, key: string) => Promise<void>>();
  let folder: Awaited<ReturnType<typeof temporaryFolder>>;
  let shipping: { Order: Type<{ id: number; status: string }>; Courier: Type; Shipping: Type };
  let direct: { Orders: Orders };
  let outbox: { Orders: Orders; OutboxEvent: Type<{ name: string; dueAt: Date }>; OutboxRelay: Type };
  let source: DataSource;

  beforeAll(async () => {
    folder = await temporaryFolder();
    const load = async <Exports>(name: string, page = 'docs/domain-events.md'): Promise<Exports> =>
      import(await folder.write(`${name}.js`, compile(blockOf(page, `// ${name}.ts`))));
    shipping = await load('shipping');
    direct = await load('orders');
    outbox = await load('outbox', 'docs/outbox.md');
  });
  afterAll(async () => folder[Symbol.asyncDispose]());

  beforeEach(async () => {
    book.mockReset().mockImplementation(race.slowWork);
    const entities = [shipping.Order, outbox.OutboxEvent];
    source = await database.source({ entities, synchronize: true });
    for (const entity of entities) await source.manager.clear(entity);
    for (const id of [7, 8]) await source.manager.insert(shipping.Order, { id, status: 'pending' });
  });

  /** The nodes share a data source, because `@Transactional()` uses the last one of its process. */
  async function startNode(Orders: Orders, ...others: Type[]) {
    const app = await fixture.module({
      imports: importsFor(source),
      providers: [Orders, shipping.Shipping, { provide: shipping.Courier, useValue: { book } }, ...others],
      lock: { wait: '50s', shutdown: { drain: '10s' } },
    });
    return { orders: app.get(Orders), events: app.get(EventEmitter2), locks: app.get(LockService) };
  }

  const statusOf = async (id: number) => (await source.manager.findOneByOrFail(shipping.Order, { id })).status;
  const shipped = async (id: number) => waitFor(async () => (await statusOf(id)) === 'shipped');
  const failNextCommit = (): unknown =>
    source.subscribers.push({ beforeTransactionCommit: jest.fn<() => Promise<void>>().mockRejectedValueOnce('full') });

  describe('the listener', () => {
    const event = ['order.paid', { orderId: 7 }] as const;

    beforeEach(async () => void (await source.manager.update(shipping.Order, 7, { status: 'paid' })));

    test('ships once if two nodes get its event', async () => {
      const nodes = await twoNodes(async () => startNode(direct.Orders));
      expect(await race.repeat(nodes, async ({ events }) => events.emitAsync(...event))).toEqual([true]);
      expect(book.mock.calls).toEqual([[7, 'ship:7']]);
    });

    test("waits for its emitter's release after emit, and sees what happened meanwhile", async () => {
      const { events, locks } = await startNode(direct.Orders);
      const released = jest.fn();
      locks.events.on('released', released);
      await locks.run('order:7', async () => {
        events.emit(...event);
        expect(await statusOf(7)).toBe('paid');
        await source.manager.update(shipping.Order, 7, { status: 'cancelled' });
      });
      await waitFor(() => released.mock.calls.length === 2);
      expect(book).not.toHaveBeenCalled();
    });

    test('re-enters under an awaited emitAsync', async () => {
      const { events, locks } = await startNode(direct.Orders);
      await locks.run('order:7', async () => {
        await events.emitAsync(...event);
        expect(await statusOf(7)).toBe('shipped');
      });
    });
  });

  describe('emitting after the commit', () => {
    async function listenedNode() {
      const node = await startNode(direct.Orders);
      const heard = jest.fn();
      node.events.on('order.paid', heard);
      return { ...node, heard };
    }

    test('emits once for a payment that is slow and repeated on two nodes', async () => {
      const nodes = await twoNodes(listenedNode);
      source.subscribers.push({ beforeTransactionCommit: race.slowWork });
      await race.repeat(nodes, async ({ orders }) => orders.pay(7));
      await shipped(7);
      expect(nodes.flatMap(({ heard }) => heard.mock.calls)).toEqual([[{ orderId: 7 }]]);
      expect(book).toHaveBeenCalledTimes(1);
    });

    test('emits nothing after a rollback', async () => {
      const { orders, heard } = await listenedNode();
      failNextCommit();
      await expect(orders.pay(7)).rejects.toBe('full');
      expect(await statusOf(7)).toBe('pending');
      expect(heard).not.toHaveBeenCalled();
    });

    test("is refused inside a caller's transaction", async () => {
      const { orders, heard } = await listenedNode();
      const paid = TransactionHost.getInstance().withTransaction(async () => orders.pay(7));
      await expect(paid).rejects.toThrow('NEVER');
      expect(heard).not.toHaveBeenCalled();
    });
  });

  describe('the outbox', () => {
    const relayNode = async (...listeners: Type[]) => startNode(outbox.Orders, outbox.OutboxRelay, ...listeners);
    const stored = async () => source.manager.count(outbox.OutboxEvent);
    const emptied = async () => waitFor(async () => (await stored()) === 0);
    const skipTheMinute = async () => source.query('UPDATE outbox_event SET dueAt = dueAt - INTERVAL 1 MINUTE');
    const reported = async () => waitFor(() => fixture.logs.of('error').join().includes('stays in the outbox'));

    test('stores one event for a payment that is slow and repeated on two nodes', async () => {
      const nodes = await twoNodes(async () => startNode(outbox.Orders));
      source.subscribers.push({ beforeInsert: race.slowWork });
      await race.repeat(nodes, async ({ orders }) => orders.pay(7));
      expect(await stored()).toBe(1);
    });

    test("stores nothing after its own rollback, or its caller's", async () => {
      const { orders } = await startNode(outbox.Orders);
      failNextCommit();
      await expect(orders.pay(7)).rejects.toBe('full');
      failNextCommit();
      await expect(TransactionHost.getInstance().withTransaction(async () => orders.pay(7))).rejects.toBe('full');
      expect([await statusOf(7), await stored()]).toEqual(['pending', 0]);
    });

    test('delivers each event once on two nodes, although a listener outlasts the interval', async () => {
      const heard: unknown[] = [];
      class Audit {
        @OnEvent('order.paid')
        note({ orderId }: { orderId: number }): boolean {
          return heard.push(orderId) > 0;
        }
      }
      const courier = deferred();
      book.mockReturnValueOnce(courier.promise);
      const { orders } = await startNode(outbox.Orders);
      for (const id of [7, 8]) await orders.pay(id);
      const nodes = await twoNodes(async () => relayNode(Audit));
      await waitFor(() => book.mock.calls.length > 0);
      let skips = 0;
      for (const { locks } of nodes) locks.events.on('skipped', () => skips++);
      await waitFor(() => skips >= 3 || heard.length > 1);
      expect(heard).toHaveLength(1);
      courier.resolve();
      await emptied();
      expect(heard).toHaveLength(2);
      expect([await statusOf(7), await statusOf(8)]).toEqual(['shipped', 'shipped']);
    });

    test('repeats an event whose listener failed a minute later, and delivers others meanwhile', async () => {
      const [one, other] = await twoNodes(relayNode);
      book.mockRejectedValueOnce(new Error('The courier is down'));
      await one.orders.pay(7);
      await reported();
      await other.orders.pay(8);
      await shipped(8);
      expect(await statusOf(7)).toBe('shipping');
      await skipTheMinute();
      await emptied();
      expect(book.mock.calls.map(([, key]) => key)).toEqual(['ship:7', 'ship:8', 'ship:7']);
    });

    test.each([
      ['fails', {}],
      ['has async: true', { async: true }],
    ])('keeps an event if a second listener %s', async (_, options) => {
      class Mail {
        @OnEvent('order.paid', options)
        async send(): Promise<true> {
          throw new Error('The mail server is down');
        }
      }
      await (await relayNode(Mail)).orders.pay(7);
      await reported();
      expect([await statusOf(7), await stored()]).toEqual(['shipped', 1]);
    });

    test('keeps an event that has no listener, as during a deploy', async () => {
      const { orders, events } = await relayNode();
      events.removeAllListeners();
      await orders.pay(7);
      await reported();
      expect(await stored()).toBe(1);
    });

    test.each([
      ['before', 'paid'],
      ['during', 'booked'],
    ])('delivers an event whose node was killed %s its delivery', async (when, lastEvent) => {
      const node = ChildProcess.start(new URL('domain-events-node.mjs', import.meta.url), {
        url: sharedRedisUrl(),
        prefix: fixture.prefix,
        database: database.url,
        blocks: pathToFileURL(folder.root).href,
        hasRelay: when === 'during',
      });
      fixture.closeLater(() => node.kill('SIGKILL'));
      await node.waitForEvent(lastEvent);
      node.kill('SIGKILL');
      await node.exit();

      await skipTheMinute();
      await twoNodes(relayNode);
      await emptied();
      expect(await statusOf(7)).toBe('shipped');
      expect(book.mock.calls).toEqual([[7, 'ship:7']]);
    });
  });
});
