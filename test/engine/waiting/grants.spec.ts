import { describe, expect, test } from '@jest/globals';
import type { LockClient, LockHandle, LockOptions } from 'nestjs-redis-lock';
import { expectBetween, certain } from '../../support/assertions/bounds.js';
import type { CommandLog } from '../../support/inspecting/command-log.js';
import { openInboxes, untilQueued } from '../../support/inspecting/queue.js';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

const fixture = VirtualFixture.use();

describe('Queue: a lock that was granted', () => {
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

describe.each(['2s', '30s'] as const)('A waiter with a ttl of %s runs only after the real holder', (ttl) => {
  /** Each case sends the waiter the message of a grant that it doesn't have, and returns the real holder's lock. */
  test.each<[string, (first: LockHandle, waiter: LockClient) => Promise<LockHandle>]>([
    [
      'if an operator takes its grant away while its event loop is blocked',
      async (first, waiter) => {
        const other = fixture.client();
        void fixture.block(waiter, 100);
        await first.release();
        await other.forceRelease('order');
        return other.acquire('order', { wait: 0 });
      },
    ],
    [
      'if a failover loses its grant while the message is under way',
      async (first, waiter) => {
        setTimeout(fixture.holdReplies(waiter), 100);
        await first.release();
        await fixture.redis.del(await fixture.redis.keys('*'));
        return fixture.client().acquire('order', { wait: 0 });
      },
    ],
    [
      'if no script has sent the message of its grant',
      async (first) => {
        const key = fixture.redisKey('order');
        const [member = ''] = await fixture.redis.zrange(`${key}:queue`, 0, '0');
        const inbox = `${fixture.prefix}:inbox:${member.split('#')[0]}`;
        expect(await fixture.redis.publish(inbox, `${first.fencingToken + 1_000} ${member} ${key}`)).toBe(1);
        return first;
      },
    ],
  ])('%s', async (_, sendFalseGrant) => {
    const waiter = fixture.client();
    await openInboxes(fixture, waiter);
    const first = await fixture.client().acquire('order');
    const steps: string[] = [];
    const work = waiter.run('order', () => steps.push('the waiter runs'), { ttl, wait: '20s' });
    await untilQueued(fixture, 'order', 1);
    const holder = await sendFalseGrant(first, waiter);
    await fixture.sleep(500);
    steps.push('the holder ends');
    expect(await holder.release()).toBe('released');
    await work;
    expect(steps).toEqual(['the holder ends', 'the waiter runs']);
  });
});
