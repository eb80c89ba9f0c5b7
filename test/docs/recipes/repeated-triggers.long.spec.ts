import { beforeEach, describe, expect, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import type { TestServer } from '../../nest/support/test-server.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { Race, twoNodes } from './race.js';
import { importRecipe } from './recipe.js';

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
      class Today extends Date {
        constructor() {
          super(now.epochMilliseconds);
        }
      }
      const { CronController } = await importRecipe<{ CronController: Type }>(PAGE, 'class CronController', {
        given: { sendDigest: work, Date: Today },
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
});
