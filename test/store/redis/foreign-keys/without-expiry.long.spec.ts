import { expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';

// Whatever this library stores beside the fence has an expiry. A key without one is foreign, whatever its name.
describeWithRedisServer("Foreign data that looks like the library's but has no expiry", () => {
  const fixture = LockFixture.use();
  const semaphore = async (client: LockClient): Promise<unknown> =>
    client.semaphore('k', { permits: 3 }).run(() => 'ran');

  test.each<[string, string, (key: string) => Promise<unknown>, (client: LockClient) => Promise<unknown>]>([
    ['permits', '', async (key) => fixture.redis.zadd(key, 5, 'user/17', 9, 'user/42'), semaphore],
    ['a queue', ':queue', async (key) => fixture.redis.zadd(key, 1, 'user#17'), async (c) => c.run('k', () => 'ran')],
    ['members', ':members', async (key) => fixture.redis.hset(key, 'user#17', 'Ann'), semaphore],
    [
      'the result of an idempotent call',
      ':answer',
      async (key) => fixture.redis.set(key, '{"status":"pending"}'),
      async (client) => client.idempotent('k', () => 'paid'),
    ],
    [
      'the highest token of a fence',
      ':highest',
      async (key) => fixture.redis.set(key, 'Everest'),
      async (client) => client.fence('k', 5),
    ],
  ])('in place of %s is reported, logged once, and left alone', async (_, end, put, call) => {
    const key = `${fixture.redisKey('k')}${end}`;
    await put(key);
    const before = await fixture.redis.dump(key);
    const warnings: string[] = [];
    const client = fixture.client({ logger: { warn: (message) => warnings.push(message) } });
    const errors = [await rejection(call(client)), await rejection(call(client))];
    const what = expect.stringMatching(
      /something else is stored as ".*" in Redis: .* (without an expiry|not a fencing token)/,
    );
    for (const error of errors) expect(error).toMatchObject({ code: 'LOCK_UNAVAILABLE', retryable: false, what });
    expect(warnings).toEqual([`[COMMAND_REFUSED] ${(errors[0] as { details: string }).details}`]);
    expect([await fixture.redis.dump(key), await fixture.redis.pttl(key)]).toEqual([before, -1]);
  });
});
