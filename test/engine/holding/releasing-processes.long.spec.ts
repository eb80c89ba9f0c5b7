import { expect, test } from '@jest/globals';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import type { ChildProcess } from '../../support/processes/child-process.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';

describeWithRedisServer('Releasing: when a process ends', () => {
  const fixture = LockFixture.use();

  /** Starts a process with one caller that holds the key, and one that waits for it. */
  async function holder(config: object = {}): Promise<ChildProcess> {
    const process = fixture.process(new URL('./holder.mjs', import.meta.url), {
      ...config,
    });
    await process.waitForEvent('holding');
    return process;
  }

  const connections = async (...filter: string[]): Promise<number> =>
    String(await fixture.redis.call('CLIENT', 'LIST', ...filter))
      .trim()
      .split('\n').length;

  test('SIGTERM during the work drains, releases and closes, in this order', async () => {
    const before = await connections();
    const process = await holder();
    process.kill('SIGTERM');
    expect(await process.waitForEvent('waiter refused')).toMatchObject({ code: 'LOCK_SHUTDOWN' });
    expect(await process.waitForEvent('newcomer refused')).toMatchObject({ code: 'LOCK_SHUTDOWN' });

    // During the drain, the work still runs and holds the key.
    expect(process.events.map(({ event }) => event)).not.toContain('closed');
    expect(await fixture.holds('order')).toHaveLength(1);
    // A holder also opens its inbox after a second. That connection is a normal one only until it has subscribed.
    await waitFor(async () => (await connections('TYPE', 'normal')) === before + 1);
    process.writeLine('finish');

    expect(await process.exit()).toEqual({ code: 0, signal: null });
    expect(process.events.filter(({ event }) => !event.endsWith('refused'))).toEqual([
      { event: 'holding', fencingToken: expect.any(Number) },
      { event: 'SIGTERM' },
      { event: 'inner work' },
      { event: 'released', outcome: 'released' },
      { event: 'end of work' },
      { event: 'released', outcome: 'released' },
      { event: 'closed' },
    ]);
    expect(await fixture.redisKeys()).toEqual([`${fixture.prefix}:fence`]);
    await waitFor(async () => (await connections()) === before);
    expect(process.errors).toBe('');
  });

  test('SIGTERM aborts the signal of work that outlasts the drain, and frees the key before the lease expires', async () => {
    const next = fixture.client();
    const process = await holder({ ttl: '10m', drain: 300, stubborn: true });
    const waiting = next.acquire('order', { ttl: '1m', wait: '1m' });
    process.kill('SIGTERM');

    const theirs = await waiting;
    await process.waitForEvent('closed');
    expect(await process.exit()).toEqual({ code: 0, signal: null });
    expect(process.events.filter(({ event }) => event === 'aborted' || event === 'lost')).toEqual([
      { event: 'aborted', reason: 'shutdown' },
      { event: 'lost', reason: 'shutdown' },
    ]);
    await theirs.release();
    await fixture.expectNothingLeft();
  });

  test('SIGKILL of a holder without waiters frees the key when the lease expires', async () => {
    const process = await holder({ ttl: '2s' });
    await fixture.untilRenewed('order', 1);
    process.kill('SIGKILL');
    await process.exit();
    await waitFor(async () => fixture.isFree('order'));
    expect(await fixture.redisKeys()).toEqual([`${fixture.prefix}:fence`]);
  });
});
