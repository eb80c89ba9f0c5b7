import { describe, expect, jest, test } from '@jest/globals';
import { UseFilters, type ExceptionFilter, type Type } from '@nestjs/common';
import { BaseExceptionFilter } from '@nestjs/core';
import { NestFixture, PLATFORMS } from '../../nest/support/nest-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { importRecipe } from './recipe.js';

interface Reply {
  status(code: number): { send(body: object): unknown };
}

const always200: ExceptionFilter = {
  catch: (_error, host) => void host.switchToHttp().getResponse<Reply>().status(200).send({ ok: false }),
};

describeWithRedis('The webhook, in an app that answers every exception with 200,', () => {
  const fixture = NestFixture.use();

  describe.each(PLATFORMS)('on %s', (platform) => {
    async function start(decorate?: ClassDecorator) {
      const ship = jest.fn<() => Promise<void>>();
      const { Payments, WebhooksController } = await importRecipe<{ Payments: Type; WebhooksController: Type }>(
        'docs/idempotent.md',
        'class WebhooksController',
        { given: { ship }, replace: [/keep:(.*)console\.log/s, 'wait: 0, keep:$1await ship'] },
      );
      decorate?.(WebhooksController);
      const node = await fixture.server({
        platform,
        providers: [Payments],
        controllers: [WebhooksController],
        configure: (app) => app.useGlobalFilters(always200),
      });
      return { ship, deliver: async () => (await node.post('/webhooks/payments', { id: 'e1', orderId: 7 })).status };
    }

    test('acknowledges an event whose lock is busy', async () => {
      const { ship, deliver } = await start();
      await fixture.lockElsewhere('payment-event:e1');
      expect(await deliver()).toBe(200);
      expect(ship).not.toHaveBeenCalled();
    });

    test('acknowledges only a shipped order if its controller has BaseExceptionFilter', async () => {
      const { ship, deliver } = await start(UseFilters(BaseExceptionFilter));
      const elsewhere = await fixture.lockElsewhere('payment-event:e1');
      expect(await deliver()).toBe(429);
      await elsewhere.release();
      ship.mockRejectedValueOnce(new Error('The warehouse is down'));
      expect([await deliver(), await deliver(), await deliver()]).toEqual([500, 200, 200]);
      expect(ship).toHaveBeenCalledTimes(2);
    });
  });
});
