import { expect, test } from '@jest/globals';
import { LockFixture } from '../../../support/lock-fixture.js';
import { untilQueued } from '../../../support/queue.js';
import { describeWithRedisServer } from '../../../support/redis.js';

describeWithRedisServer('The members of a lock with shares, as version 0.1 sees them', () => {
  const fixture = LockFixture.use();

  test('are not mistaken for foreign data, because every field is the count or looks like a member', async () => {
    const client = fixture.client();
    const uploads = client.semaphore('uploads', { permits: 1 });
    const lock = await uploads.acquire();
    const waiting = uploads.acquire({ wait: '1m' });
    await untilQueued(fixture, 'uploads', 1);
    const members = `${fixture.redisKey('uploads')}:members`;
    const fields = (await fixture.redis.hkeys(members)).filter((field) => field !== '@used');
    expect(fields).toHaveLength(3);
    expect(fields.filter((field) => !/#\d+$/.test(field))).toEqual([]);
    await lock.release();
    await (await waiting).release();
    await fixture.expectNothingLeft();
  });

  test('are shown without a limit if 0.1 wrote them, and not mistaken for foreign data', async () => {
    const client = fixture.client();
    const uploads = client.semaphore('uploads', { permits: 3 });
    const lock = await uploads.acquire();
    await fixture.redis.hdel(`${fixture.redisKey('uploads')}:members`, '@limit#0');
    expect(await client.inspect('uploads')).toMatchObject({ kind: 'semaphore', permits: undefined, holders: [{}] });
    await (await uploads.acquire()).release();
    expect(await client.inspect('uploads')).toMatchObject({ permits: 3 });
    await lock.release();
    await fixture.expectNothingLeft();
  });
});
