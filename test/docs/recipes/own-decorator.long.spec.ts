import { expect, test } from '@jest/globals';
import type { Type } from '@nestjs/common';
import { NestFixture } from '../../nest/support/nest-fixture.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { Race, twoNodes } from './race.js';
import { importRecipe } from './recipe.js';

interface Accounts {
  close(accountId: number): Promise<void>;
}

describeWithRedis("The manual's decorator from applyDecorators", () => {
  const fixture = NestFixture.use();
  const race = new Race(fixture);

  test('locks each account across two nodes, and keeps its metadata', async () => {
    const recipe = await importRecipe<{ Accounts: Type<Accounts> }>('docs/decorator-reference.md', 'applyDecorators', {
      given: { work: race.slowWork },
      replace: ['console.log', 'await work'],
    });
    const [one, other] = await twoNodes(async () =>
      (await fixture.module({ providers: [recipe.Accounts], lock: { wait: 0 } })).get(recipe.Accounts),
    );
    const finish = await race.pause(async () => one.close(7));
    expect(await rejection(other.close(7))).toMatchObject({ code: 'LOCK_BUSY', key: 'account:7' });
    await other.close(8);
    await finish();
    expect(Reflect.getMetadata('operation', Reflect.get(one, 'close'))).toBe('close');
  });
});
