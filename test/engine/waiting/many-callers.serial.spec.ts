import { expect, test } from '@jest/globals';
import { connected } from '../../support/time/connected.js';
import { callsOf, inboxes, untilListening, untilQueued } from '../../support/inspecting/queue.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';

describeWithRedisServer('Many callers that wait', () => {
  const fixture = LockFixture.use();

  const connections = async (): Promise<number> =>
    Number(/connected_clients:(\d+)/.exec(await fixture.redis.info('clients'))?.[1]);

  /** Waits until the connections of earlier tests have closed, and returns how many are left. */
  const onlyOurs = async (): Promise<number> => waitFor(async () => (await connections()) === 1 && 1);

  test('100 callers that wait 4 s for one key wake the process fewer than 100 times, and send at most 6 commands before they time out', async () => {
    const process = fixture.process(new URL('../../support/processes/lock-process.mjs', import.meta.url), {
      wait: [{ key: 'order', options: { wait: '4s' }, callers: 100 }],
      late: true,
    });
    await process.waitForEvent('ready');
    const holder = fixture.client();
    const first = await holder.acquire('order', { ttl: '10m' });
    const callbacks = async (): Promise<number> => {
      const before = process.events.length;
      process.writeLine('callbacks');
      return Number(
        (await waitFor(() => process.events.slice(before).find(({ event }) => event === 'callbacks'))).count,
      );
    };
    const log = await fixture.commandLog();
    process.writeLine('ask');
    await process.waitForEvent('asked');
    const requestedAt = performance.now();
    await untilQueued(fixture, 'order', 1);
    await untilListening(fixture, 1);
    const callbacksBefore = await callbacks();
    await waitFor(() => performance.now() - requestedAt > 3_800);
    const wakeUps = (await callbacks()) - callbacksBefore;
    const failed = (): unknown[] => process.events.filter(({ event }) => event === 'failed').map(({ code }) => code);
    await waitFor(() => failed().length === 100);
    expect(new Set(failed())).toEqual(new Set(['LOCK_TIMEOUT']));
    await untilQueued(fixture, 'order', 0);

    const scripts = await log.scripts();
    expect(wakeUps).toBeLessThan(100);
    expect(scripts.filter((script) => script === 'acquire').length).toBeLessThanOrEqual(6);
    // One more command removes them all from the queue.
    expect(scripts.filter((script) => script !== 'acquire')).toEqual(['release']);
    await first.release();
    process.kill('SIGTERM');
    await process.waitForEvent('closed');
    await fixture.expectNothingLeft();
  });

  test('5,000 keys that two processes request at once need only one inbox per process, and leave nothing behind', async () => {
    const before = await onlyOurs();
    const config = { keys: 5_000 };
    const processes = [0, 1].map(() => fixture.process(new URL('./crowd.mjs', import.meta.url), config));
    for (const process of processes) await process.waitForEvent('ready');
    await fixture.redis.config('RESETSTAT');
    for (const process of processes) process.writeLine('ask');
    for (const process of processes)
      expect(await process.waitForEvent('settled')).toMatchObject({ outcomes: { done: 5_000 } });
    const channels = (await fixture.redis.pubsub('CHANNELS')) as string[];
    expect(channels.filter((channel) => !channel.startsWith(`${fixture.prefix}:inbox:`))).toEqual([]);
    expect(channels.length).toBeLessThanOrEqual(2);
    // One connection for commands, and one for the inbox of each process that had to wait.
    expect(await connections()).toBe(before + 2 + channels.length);
    expect(await callsOf(fixture, 'publish')).toBeLessThanOrEqual(5_000 + 2 * 5);
    expect(await fixture.redisKeys()).toEqual([`${fixture.prefix}:fence`]);
    for (const process of processes) process.writeLine('close');
    for (const process of processes) expect(await process.exit()).toEqual({ code: 0, signal: null });
    await waitFor(async () => (await connections()) === before);
    expect(await fixture.redis.pubsub('CHANNELS')).toEqual([]);
  });

  test('1,000 keys with two callers each open no inbox in a client that has never waited', async () => {
    const before = await onlyOurs();
    const client = fixture.client();
    await connected(client);
    await fixture.redis.config('RESETSTAT');
    let total = 0;
    await Promise.all(
      Array.from({ length: 2_000 }, async (_, n) => client.run(`order-${n % 1_000}`, () => total++, { wait: '1m' })),
    );
    expect(total).toBe(2_000);
    expect([await inboxes(fixture), await callsOf(fixture, 'publish')]).toEqual([[], 0]);
    expect(await connections()).toBe(before + 1);
    await fixture.expectNothingLeft();
  });
});
