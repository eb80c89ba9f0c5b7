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
