import { expect, test } from '@jest/globals';
import { LockAbortedError, LockUnavailableError, type LockHandle } from 'nestjs-redis-lock/core';
import { RESERVED_TOKENS } from 'nestjs-redis-lock/store';
import { setImmediate as turn } from 'node:timers/promises';
import { withFrozenClock } from '../../support/time/frozen-clock.js';
import { connected } from '../../support/time/connected.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';

describeWithRedisServer('Acquiring: lost and late replies', () => {
  const fixture = LockFixture.use();

  test('resending an acquire whose reply was lost creates one hold, which one release frees', async () => {
    const { proxy, client } = await fixture.clientBehindProxy();
    const log = await fixture.commandLog();
    proxy.dropAnswer();

    // A resend that finds more than 1% of the lease gone renews it first. With this lease, that takes longer than the wait.
    const lock = await client.acquire('order', { ttl: '1h', wait: '30s' });
    expect(await log.scripts()).toEqual(['acquire', 'acquire']);
    expect(await fixture.holds('order')).toEqual([expect.stringMatching(new RegExp(`/${lock.fencingToken}$`))]);
    // Redis has issued one token, not two, along with its reserved numbers.
    expect(await fixture.redis.get(`${fixture.prefix}:fence`)).toBe(String(lock.fencingToken + RESERVED_TOKENS));

    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('resending an acquire whose reply is late creates one hold, which one release frees', async () => {
    const { proxy, client } = await fixture.clientBehindProxy({ commandTimeout: '1s' });
    const log = await fixture.commandLog();
    proxy.hold('answers', 'messages');

    const acquiring = client.acquire('order', { ttl: '1m', wait: '30s' });
    await waitFor(async () => (await log.count('acquire')) === 2);
    expect(await fixture.holds('order')).toHaveLength(1);
    proxy.release('answers', 'messages');

    const lock = await acquiring;
    expect(await fixture.holds('order')).toEqual([expect.stringMatching(new RegExp(`/${lock.fencingToken}$`))]);
    expect(await lock.release()).toBe('released');
    await fixture.expectNothingLeft();
  });

  test('resending a release whose reply was lost returns released, and leaves a new owner untouched', async () => {
    const { proxy, client } = await fixture.clientBehindProxy();
    const next = fixture.client();
    const lock = await client.acquire('order', { ttl: '1m' });
    const waiting = next.acquire('order', { ttl: '1m', wait: '30s' });

    proxy.dropAnswer();
    const outcome = await lock.release();
    const theirs = await waiting;
    expect(outcome).toBe('released');
    expect(await fixture.holds('order')).toEqual([expect.stringMatching(new RegExp(`/${theirs.fencingToken}$`))]);
    await theirs.release();
    await fixture.expectNothingLeft();
  });

  test('an abort during the acquire rejects at once, and the key is free a round trip later', async () => {
    const { proxy, client } = await fixture.clientBehindProxy();
    const caller = new AbortController();
    const reason = new Error('The caller went away');
    proxy.hold('answers', 'messages');

    const acquiring = rejection(client.acquire('order', { ttl: '1m', wait: '1m', signal: caller.signal }));
    await waitFor(async () => !(await fixture.isFree('order')));
    caller.abort(reason);
    const error = await Promise.race([acquiring, turn('still waiting')]);
    expect(error).toBeInstanceOf(LockAbortedError);
    expect(error).toMatchObject({ key: 'order', cause: reason });

    // The release has reached Redis, although the acquire has no reply yet.
    await waitFor(async () => fixture.isFree('order'));
    proxy.release('answers', 'messages');
    await fixture.expectNothingLeft();
  });

  test('a deadline that passes during the acquire rejects as unavailable, and the key is free a round trip later', async () => {
    const { proxy, client } = await fixture.clientBehindProxy();
    proxy.hold('answers', 'messages');

    // The deadline must not pass before the key is seen locked.
    const { acquiring } = await withFrozenClock(async () => {
      const acquiring = rejection(client.acquire('order', { ttl: '1m', wait: 1_500 }));
      await waitFor(async () => !(await fixture.isFree('order')));
      return { acquiring };
    });
    expect(await acquiring).toBeInstanceOf(LockUnavailableError);

    await waitFor(async () => fixture.isFree('order'));
    proxy.release('answers', 'messages');
    await fixture.expectNothingLeft();
  });

  test('a lock is released if its command runs after the caller has given up', async () => {
    const client = fixture.client();
    await connected(client);
    const caller = new AbortController();
    fixture.server.pause();

    const acquiring = rejection(client.acquire('order', { ttl: '1m', wait: '1m', signal: caller.signal }));
    await turn();
    caller.abort();
    expect(await acquiring).toBeInstanceOf(LockAbortedError);
    fixture.server.resume();
    await fixture.expectNothingLeft();
    // Redis did run the command, since it has issued a token.
    expect(await fixture.redis.exists(`${fixture.prefix}:fence`)).toBe(1);
  });

  test('a thousand callers that abort at random moments leave no key, renewal or map entry', async () => {
    const client = fixture.client({ backoff: { initial: 1, max: 8 } });
    const somebody = await fixture.client().acquire('key 0', { ttl: '1m' });
    const log = await fixture.commandLog();
    const outcomes: unknown[] = [];

    for (let round = 0; round < 100; round++) {
      const callers = Array.from({ length: 10 }, async (_, caller) => {
        const controller = new AbortController();
        const options = { ttl: '1m', wait: '1m', signal: controller.signal } as const;
        const acquiring = client.acquire(`key ${caller % 5}`, options).then(
          async (lock: LockHandle) => lock.release(),
          (error: unknown) => error,
        );
        for (let turns = Math.random() * 12; turns > 0; turns--) await turn();
        // On a busy machine, Redis may never reply within so few turns.
        if (round % 10 === 0 && caller === 1) await acquiring;
        controller.abort();
        outcomes.push(await acquiring);
      });
      await Promise.all(callers);
    }

    const aborted = outcomes.filter((outcome) => outcome instanceof LockAbortedError);
    const released = outcomes.filter((outcome) => outcome === 'released');
    expect(aborted.length + released.length).toBe(1_000);
    // The aborts must cover every phase: after the acquisition, during the command, and during the wait.
    expect(released.length).toBeGreaterThan(0);
    expect((await log.calls()).some(({ script, args }) => script === 'release' && args[1] === '')).toBe(true);

    await somebody.release();
    await fixture.expectNothingLeft();
  });
});
