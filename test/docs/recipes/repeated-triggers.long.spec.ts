import { beforeEach, describe, expect, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import type { TestServer } from '../../nest/support/test-server.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { readPage } from '../pages.js';
import { Race, twoNodes } from './race.js';
import { importCode, importRecipe } from './recipe.js';

const PAGE = 'docs/idempotent.md';

describeWithRedis("The manual's", () => {
  const fixture = NestFixture.use();
  const race = new Race(fixture);
  let done: string[];

  beforeEach(() => {
    done = [];
  });

  async function work(what: string): Promise<void> {
    await race.slowWork();
    done.push(what);
  }

  describe("route for a platform's cron", () => {
    let now: Temporal.Instant;
    let nodes: [TestServer, TestServer];

    beforeEach(async () => {
      const Now = { plainDateISO: (zone: string) => now.toZonedDateTimeISO(zone).toPlainDate() };
      const { CronController } = await importRecipe<{ CronController: Type }>(PAGE, 'class CronController', {
        given: { sendDigest: work, Temporal: { Now } },
      });
      nodes = await twoNodes(async () => fixture.server({ controllers: [CronController] }));
    });

    const call = async (node: TestServer) => (await node.post('/cron/digest')).status;

    test('sends one digest a day, although each call is repeated on another node', async () => {
      for (const time of ['2030-03-01T07:00Z', '2030-03-02T07:00Z']) {
        now = Temporal.Instant.from(time);
        expect(await race.repeat(nodes, call)).toBe(201);
      }
      expect(done).toEqual(['2030-03-01', '2030-03-02']);
    });

    test('sends one digest on a day of 25 hours', async () => {
      now = Temporal.Instant.from('2030-10-27T00:00+02:00');
      await call(nodes[0]);
      const later = Temporal.Duration.from({ hours: 24, minutes: 59 });
      now = now.add(later);
      // Ages the stored result. A time that isn't positive deletes it.
      const key = `${fixture.redisKey('digest:2030-10-27')}:answer`;
      expect(await fixture.redis.pexpire(key, (await fixture.redis.pttl(key)) - later.total('milliseconds'))).toBe(1);
      await call(nodes[1]);
      expect(done).toEqual(['2030-10-27']);
    });
  });

  test("key for a webhook that has only a payment's ID handles the payment and its refund, each once", async () => {
    const [, key] = /with the key `(payment:.*?)`/.exec(readPage(PAGE)) ?? [];
    let status: string;
    const { Webhooks } = await importCode<{ Webhooks: Type }>(
      `import { Body, Controller, HttpCode, Post } from '@nestjs/common';
      import { Idempotent } from 'nestjs-redis-lock';

      @Controller()
      export class Webhooks {
        @Post('payments')
        @HttpCode(200)
        async receive(@Body('id') id: string) {
          await this.onChange(await fetchPayment(id));
        }

        @Idempotent('${key}')
        async onChange(payment) {
          await work(payment.status);
        }
      }`,
      { work, fetchPayment: async (id: string) => ({ id, status }) },
    );
    const nodes = await twoNodes(async () => fixture.server({ controllers: [Webhooks] }));
    for (status of ['paid', 'refunded'])
      expect(await race.repeat(nodes, async (node) => node.post('/payments', { id: 'p1' }))).toMatchObject({
        status: 200,
      });
    expect(done).toEqual(['paid', 'refunded']);
  });
});
