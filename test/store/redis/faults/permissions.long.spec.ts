import { expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import { connected } from '../../../support/time/connected.js';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { timed } from '../../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { inboxes, queueOf, untilListening, untilQueued } from '../../../support/inspecting/queue.js';

/** What takes pub/sub, or a part of it, away from a user that may do everything else. */
const FORBIDDEN = {
  'the channels': ['resetchannels'],
  PUBLISH: ['allchannels', '-publish'],
  SUBSCRIBE: ['allchannels', '-subscribe'],
  'the whole of pub/sub': ['resetchannels', '-@pubsub'],
};

describeWithRedisServer('When the server forbids pub/sub', () => {
  const fixture = LockFixture.use();

  /** What users are warned of. */
  const told = (): string[] => fixture.warnings.filter((warning) => /pub\/sub/.test(warning));

  /** A client of a user with these rules, after `~<prefix>:*` and all commands. */
  async function limited(...rules: string[]): Promise<LockClient> {
    const username = `limited-${fixture.prefix}`;
    await fixture.redis.acl('SETUSER', username, 'on', '>secret', '~*', '+@all', ...rules);
    return fixture.client({
      connection: { host: '127.0.0.1', port: fixture.server.port, username, password: 'secret' },
      backoff: { initial: 20, max: 100 },
    });
  }

  test.each(Object.entries(FORBIDDEN))(
    'without %s, a waiter polls and is served, with one warning and nothing left behind',
    async (_, rules) => {
      const holder = fixture.client();
      const client = await limited(...rules);
      const first = await holder.acquire('order', { ttl: '1m' });
      const served = Array.from({ length: 10 }, async () => client.run('order', () => true, { wait: '1m' }));
      await waitFor(() => told().length > 0);
      const log = await fixture.commandLog();
      // The client polls repeatedly, not at the slow rate of waiters that receive grants.
      await waitFor(async () => (await log.count('acquire')) >= 5);
      expect((await log.calls()).every(({ args }) => args[3] === undefined)).toBe(true);
      await first.release();
      expect(await Promise.all(served)).toEqual(Array.from({ length: 10 }, () => true));
      expect(told()).toEqual([expect.stringMatching(/pub\/sub.*SUBSCRIBE, PUBLISH and the channels/)]);
      await fixture.expectNothingLeft();
      // It may have held the lock for long enough to listen.
      await holder.close();
      await waitFor(async () => (await inboxes(fixture)).length === 0);
    },
  );

  test.each(Object.entries(FORBIDDEN))(
    'without %s, callers with minHold are served one after another',
    async (_, rules) => {
      const client = await limited(...rules);
      const served = Array.from({ length: 5 }, async () =>
        client.run('order', () => true, { wait: '1m', ttl: '2s', minHold: 50 }),
      );
      const { ms } = await timed(async () => Promise.all(served));
      // 50 ms each, and a pause of 100 ms at most; who is forgotten waits for a minute.
      expect(ms).toBeLessThan(10_000);
      await waitFor(async () => fixture.isFree('order'));
      await fixture.expectNothingLeft();
    },
  );

  test('while an attempt is in flight, no waiter stays in a queue where it cannot be notified', async () => {
    const holder = fixture.client();
    const username = `limited-${fixture.prefix}`;
    await fixture.redis.acl('SETUSER', username, 'on', '>secret', '~*', '+@all', 'resetchannels');
    const proxy = await fixture.proxy();
    const client = fixture.client({
      connection: { host: '127.0.0.1', port: proxy.port, username, password: 'secret' },
      backoff: { initial: 20, max: 100 },
      commandTimeout: '10s',
    });
    await connected(client);
    const locks = await Promise.all(['order', 'other'].map(async (key) => holder.acquire(key, { ttl: '1m' })));
    // The first one opens the inbox; the reply to the second one arrives after that has failed.
    proxy.hold('messages');
    const first = client.acquire('other', { wait: '1m' });
    await untilQueued(fixture, 'other', 1);
    // Until the inbox has subscribed, the replies of its handshake would be held back too.
    const subscribed = new RegExp(`cmd=subscribe user=${username}`);
    await waitFor(async () => subscribed.test(String(await fixture.redis.client('LIST'))));
    proxy.hold('answers');
    const second = client.acquire('order', { wait: '1m' });
    await untilQueued(fixture, 'order', 1);
    proxy.release('messages');
    await waitFor(() => told().length > 0);
    proxy.release('answers');
    await waitFor(async () => (await queueOf(fixture, 'order')).length === 0);
    for (const lock of locks) await lock.release();
    for (const acquiring of [first, second]) expect(await (await acquiring).release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test.each(Object.entries(FORBIDDEN))(
    'without %s, an entry queued before the client detected the refusal is removed, and delays no other waiter',
    async (_, rules) => {
      const [holder, other] = [fixture.client(), fixture.client()];
      const client = await limited(...rules);
      const first = await holder.acquire('order', { ttl: '1m' });
      const stop = new AbortController();
      const mine = client.acquire('order', { wait: '1m', signal: stop.signal }).catch((error: unknown) => error);
      await waitFor(() => told().length > 0);
      const log = await fixture.commandLog();
      await waitFor(async () => (await log.count('acquire')) >= 1);
      stop.abort();
      expect(await mine).toMatchObject({ code: 'LOCK_ABORTED' });
      await waitFor(async () => (await queueOf(fixture, 'order')).length === 0, { timeoutMs: 2_000 });

      const acquiring = other.acquire('order', { ttl: '1m', wait: '1m' });
      await untilListening(fixture, 1);
      await untilQueued(fixture, 'order', 1);
      await first.release();
      await (await acquiring).release();
      await fixture.expectNothingLeft();
    },
  );

  test("to the holder, another user's waiter gets the lock by polling after the release", async () => {
    const client = await limited('allchannels', '-publish');
    const other = fixture.client();
    const first = await client.acquire('order', { ttl: '1m' });
    const acquiring = other.acquire('order', { ttl: '1m', wait: '1m' });
    await untilListening(fixture, 1);
    await untilQueued(fixture, 'order', 1);
    expect(await first.release()).toBe('released');
    const lock = await acquiring;
    await lock.extend();
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('only in PUBSUB NUMSUB, no waiter queues without an open inbox, so no grant is wasted', async () => {
    const holder = fixture.client();
    const client = await limited('allchannels', '-pubsub');
    const first = await holder.acquire('order', { ttl: '1m' });
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' });
    // Either it opens its inbox although nobody can count it, or it says that it asks again and again.
    await waitFor(async () => (await inboxes(fixture)).length === 1 || told().length === 1);
    await first.release();
    expect(await (await acquiring).release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('only outside the prefix, grants are delivered as usual, without a warning', async () => {
    const { prefix } = fixture;
    const holder = fixture.client();
    const client = await limited('resetkeys', `~${prefix}:*`, 'resetchannels', `&${prefix}:*`);
    const first = await holder.acquire('order', { ttl: '1m' });
    const acquiring = client.acquire('order', { ttl: '1m', wait: '1m' });
    await untilListening(fixture, 1);
    await untilQueued(fixture, 'order', 1);
    await first.release();
    await (await acquiring).release();
    expect(told()).toEqual([]);
    await fixture.expectNothingLeft();
  });
});
