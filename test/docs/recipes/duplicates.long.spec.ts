import { beforeEach, expect, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { ScheduleModule } from '@nestjs/schedule';
import { LockService } from 'nestjs-redis-lock';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { Race, twoNodes } from './race.js';
import { importRecipe } from './recipe.js';
import { deliver, importConsumer, orderInvoice } from './queue-recipes.js';

describeWithRedis('With a duplicate on another node, at once and afterwards,', () => {
  const fixture = NestFixture.use();
  const race = new Race(fixture);
  let booked: unknown[];

  beforeEach(() => {
    booked = [];
  });

  async function book<Entry>(entry: Entry): Promise<Entry> {
    await race.slowWork();
    booked.push(entry);
    return entry;
  }

  const onTwoNodes = async <Service>(provider: Type<Service>) =>
    twoNodes(async () => (await fixture.module({ providers: [provider] })).get(provider));

  test('the locked purchase places one order', async () => {
    const { ShopService } = await importRecipe<{
      ShopService: Type<{ buy(user: number, dto: object): Promise<unknown> }>;
    }>('docs/decorators.md', 'class ShopService', { given: { findPurchase: async () => booked[0], placeOrder: book } });
    await race.repeat(await onTwoNodes(ShopService), async (shop) => shop.buy(7, { voucherId: 9 }));
    expect(booked).toEqual([7]);
  });

  test('two runs of the billing task charge a customer once, although the first has lost its lock', async () => {
    const invoices: number[] = [];
    const given = {
      findUnbilled: async () => [7],
      hasInvoice: async () => invoices.length > 0,
      charge: book,
      saveInvoice: async (id: number) => void invoices.push(id),
    };
    const { Billing } = await importRecipe<{ Billing: Type }>('docs/scheduled-tasks.md', 'class Billing', { given });
    const [one, other] = await twoNodes(async () =>
      (await fixture.module({ imports: [ScheduleModule.forRoot()], providers: [Billing] })).get(LockService),
    );
    const bill = async (locks: LockService) => locks.runTask('billing', { tick: '2026-03-01T01:00Z' });
    const finishFirst = await race.pause(async () => bill(one));
    await race.loseLock('scheduler:billing');
    const second = bill(other);
    await waitFor(async () => fixture.redis.exists(`${fixture.redisKey('customer:7')}:queue`));
    expect(await finishFirst()).toMatchObject({ code: 'LOCK_LOST' });
    expect([await second, booked, invoices]).toEqual([expect.objectContaining({ ran: true }), [7], [7]]);
  });

  test('the webhook ships once', async () => {
    const { Payments, WebhooksController } = await importRecipe<{ Payments: Type; WebhooksController: Type }>(
      'docs/idempotent.md',
      'class WebhooksController',
      { given: { book }, replace: ['console.log', 'await book'] },
    );
    const nodes = await twoNodes(async () =>
      fixture.server({ providers: [Payments], controllers: [WebhooksController] }),
    );
    const { status } = await race.repeat(nodes, async (node) =>
      node.post('/webhooks/payments', { id: 'e1', orderId: 7 }),
    );
    expect([status, booked]).toEqual([200, ['Shipping order 7']]);
  });

  /** Starts the payment route on two nodes. */
  async function paymentNodes(charge: (amount: number, key: string) => Promise<unknown>) {
    const { PaymentsController } = await importRecipe<{ PaymentsController: Type }>(
      'docs/idempotent.md',
      'class PaymentsController',
      { given: { charge } },
    );
    const signIn = (request: { headers: Record<string, string> }, _: unknown, next: () => void): void => {
      Object.assign(request, { user: { id: request.headers['user'] } });
      next();
    };
    return twoNodes(async () =>
      fixture.server({ controllers: [PaymentsController], configure: (app) => app.use(signIn) }),
    );
  }

  test('the payment route has its provider charge each user once after a lost lock', async () => {
    const charges = new Map<string, number>();
    const [one, other] = await paymentNodes(async (amount, key) =>
      race.slowWork().then(() => void charges.set(key, amount)),
    );
    const pay = async (node: typeof one, user: string) =>
      node.post('/payments', { amount: 10 }, { user, 'idempotency-key': 'k1' });
    const finish = await race.pause(async () => pay(one, 'ann'));
    await race.loseLock((await fixture.lockedKeys())[0]!);
    for (const user of ['ann', 'bob']) expect(await pay(other, user)).toMatchObject({ status: 201 });
    await finish();
    expect([...charges.values()]).toEqual([10, 10]);
  });

  test("the payment route gives its provider a new key for a user's next payment", async () => {
    const [node] = await paymentNodes(async (_amount, key) => book(key));
    for (const key of ['k1', 'k2'])
      await node.post('/payments', { amount: 10 }, { user: 'ann', 'idempotency-key': key });
    expect(new Set(booked).size).toBe(2);
  });

  test('the payment route charges each user once', async () => {
    const nodes = await paymentNodes(async (amount) => book({ amount }));
    for (const [user, amount] of Object.entries({ ann: 10, bob: 20 })) {
      const { json } = await race.repeat(nodes, async (node) =>
        node.post('/payments', { amount }, { user, 'idempotency-key': 'k1' }),
      );
      expect(json).toEqual({ amount });
    }
    expect(booked).toEqual([{ amount: 10 }, { amount: 20 }]);
  });

  test('the consumer credits once, and acknowledges the duplicate', async () => {
    const DepositsConsumer = await importConsumer(async () => book('credit'));
    const answer = await race.repeat(await onTwoNodes(DepositsConsumer), deliver);
    expect([answer, booked]).toEqual(['ack', ['credit']]);
  });

  test('the shared hold sends one invoice', async () => {
    const work = await orderInvoice(fixture.client(), async () => book('invoice'));
    await race.repeat([fixture.client(), fixture.client()], work);
    expect(booked).toEqual(['invoice']);
  });
});
