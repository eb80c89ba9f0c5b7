import { describe, expect, test } from '@jest/globals';
import type { LockClient, LockHandle, LockOptions } from 'nestjs-redis-lock';
import { expectBetween, certain } from '../../support/bounds.js';
import type { CommandLog } from '../../support/command-log.js';
import { openInboxes, untilQueued } from '../../support/queue.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

describe('Queue: a lock that was granted', () => {
  const fixture = VirtualFixture.use();

  /** Acquires a lock through a delivered grant, rather than by polling. */
  async function granted(options: LockOptions): Promise<{ lock: LockHandle; log: CommandLog; client: LockClient }> {
    const [holder, client] = [fixture.client(), fixture.client()];
    await openInboxes(fixture, client);
    const first = await holder.acquire('order', { ttl: '1m' });
    const acquiring = client.acquire('order', { wait: '1m', ...options });
    await untilQueued(fixture, 'order', 1);
    const log = await fixture.commandLog();
    await first.release();
    return { lock: await acquiring, log, client };
  }

  test('is confirmed with the requested lease before the work starts', async () => {
    const { lock, log } = await granted({ ttl: '1m' });
    expectBetween(lock.remaining, certain(60_000) - 1, certain(60_000));
    expect(await fixture.fields('order')).not.toContain('@until');
    expectBetween(await fixture.lease('order'), 59_998, 60_000);
    expect(await lock.release()).toBe('released');
    expect(await log.scripts()).toEqual(['release', 'renew', 'release']);
    await fixture.expectNothingLeft();
  });

  test('is confirmed before the work starts with minHold, and stays locked for the whole minHold', async () => {
    const { lock, log } = await granted({ ttl: '1s', minHold: '1m' });
    expect(await log.scripts()).toEqual(['release', 'renew']);
    expect(await fixture.fields('order')).not.toContain('@until');
    expectBetween(lock.remaining, certain(60_000) - 1, certain(60_000));
    expect(await lock.release()).toBe('kept');
    expectBetween(await fixture.lease('order'), 59_997, 60_000);
    expect(await fixture.fields('order')).toEqual(['@rest']);
    await fixture.redis.del(fixture.redisKey('order'));
    await fixture.expectNothingLeft();
  });

  test('keeps its lease when it is extended by less, and its token when it is re-entered', async () => {
    const { lock, client } = await granted({ ttl: '1m', renew: false });
    await lock.extend('4s');
    expectBetween(await fixture.lease('order'), 59_998, 60_000);
    await lock.run(async () => client.run('order', ({ fencingToken }) => expect(fencingToken).toBe(lock.fencingToken)));
    await lock.release();
    await fixture.expectNothingLeft();
  });
});
