import { describe, expect, test } from '@jest/globals';
import { fencedSet } from 'nestjs-redis-lock';
import { NestFixture } from '../nest/support/nest-fixture.js';
import { describeWithRedis } from '../support/servers/redis.js';
import { VirtualFixture } from '../support/virtual/virtual-fixture.js';

describeWithRedis('Results, fences and fenced values', () => {
  const fixture = NestFixture.use();

  test.each([30, 36_525])('can be kept for %d days', async (days) => {
    const { redis, prefix } = fixture;
    const locks = fixture.client();
    const keep = `${days}d` as const;
    await locks.idempotent('result', () => 1, { keep });
    await locks.fence('row', 7, { keep });
    await fencedSet(redis, `${prefix}:value`, 'a', 7, { ttl: keep, keepFence: keep });
    const names = (await redis.keys(`*${prefix}:*`)).filter((name) => name !== `${prefix}:fence`);
    const left = await Promise.all(names.map(async (name) => Math.round((await redis.ttl(name)) / 86_400)));
    expect(left).toEqual([days, days, days, days]);
  });
});

describe.each(['redis', 'memory'] as const)('A fence on %s', (backend) => {
  const fixture = VirtualFixture.use(backend);

  test('keeps its token from the last use, even if the token was the same', async () => {
    const locks = fixture.client();
    for (let use = 0; use < 2; use++) {
      await locks.fence('row', 9, { keep: '10s' });
      await fixture.sleep(8_000);
    }
    await expect(locks.fence('row', 8)).rejects.toMatchObject({ code: 'LOCK_FENCED', newerToken: 9 });
  });
});
