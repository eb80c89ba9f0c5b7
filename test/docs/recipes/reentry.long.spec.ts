import { AsyncResource } from 'node:async_hooks';
import { expect, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { Race, twoNodes } from './race.js';
import { importRecipe } from './recipe.js';

interface Points {
  redeem(userId: number, cost: number): Promise<boolean>;
  add(userId: number, points: number): Promise<void>;
}

describeWithRedis("The manual's nested call", () => {
  const fixture = NestFixture.use();
  const race = new Race(fixture);

  /** Starts two nodes. Their user has 100 points. */
  async function start() {
    const account = { points: 100 };
    let firstReader: AsyncResource | undefined;
    const given = {
      async findPoints(): Promise<number> {
        firstReader ??= new AsyncResource('connection');
        const { points } = account;
        await race.slowWork();
        return points;
      },
      async savePoints(_userId: number, points: number): Promise<void> {
        account.points = points;
      },
    };
    const recipe = await importRecipe<{ Points: Type<Points> }>('docs/decorators.md', 'savePoints', { given });
    const nodes = await twoNodes(async () => (await fixture.module({ providers: [recipe.Points] })).get(recipe.Points));
    /** Calls back as a timer or a connection does that began under the first lock. */
    const callBack = async (call: () => Promise<unknown>): Promise<unknown> => firstReader?.runInAsyncScope(call);
    return { account, nodes, callBack };
  }

  test('spends the points once if a callback that began under the lock redeems them too', async () => {
    const { account, nodes, callBack } = await start();
    const [node] = nodes;
    const finish = await race.pause(async () => node.redeem(7, 100));
    // A call that re-enters gets ahead of the holder's nested call, which starts later.
    const second = callBack(async () => node.redeem(7, 100));
    expect(await Promise.all([finish(), second])).toEqual([true, false]);
    expect(account.points).toBe(0);
  });

  test('spends the points once across two nodes', async () => {
    const { account, nodes } = await start();
    expect(await race.repeat(nodes, async (node) => node.redeem(7, 100))).toBe(false);
    expect(account.points).toBe(0);
  });

  test('still locks the inner method when it is called on its own', async () => {
    const { account, nodes } = await start();
    const [one, other] = nodes;
    const finish = await race.pause(async () => one.add(7, 5));
    const { requested } = await fixture.watchRequests('points:7');
    const redeemed = other.redeem(7, 105);
    await requested();
    await finish();
    expect(await redeemed).toBe(true);
    expect(account.points).toBe(0);
  });
});
