import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { type Election, LockArgumentError, LockShutdownError, type ElectionOptions } from 'nestjs-redis-lock/core';
import { recordEvents } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred } from '../../support/time/wait-for.js';
import { ElectionFixture } from './election-fixture.js';

describeWithRedis('The callbacks of an election', () => {
  const fixture = ElectionFixture.use();

  test('keep the lock until both have settled', async () => {
    const [work, farewell] = [deferred(), deferred()];
    const a = fixture.candidate('a', undefined, {
      onElected: async ({ signal }) => {
        await work.promise;
        fixture.history.push(`work ended, aborted: ${signal.aborted}`);
      },
      onRevoked: async () => farewell.promise,
    });
    await fixture.happened('a elected');
    const b = fixture.candidate('b');
    await fixture.queued(1);
    const resigned = a.resign().then(() => fixture.history.push('resigned'));
    await fixture.happened('a resigned');
    expect(a.isLeader).toBe(false);
    farewell.resolve();
    await pause(50);
    expect(await fixture.holds('scheduler')).toHaveLength(1);
    expect(fixture.history).not.toContain('b elected');
    work.resolve();
    await resigned;
    await fixture.happened('b elected');
    expect(fixture.history.slice(0, 3)).toEqual(['a elected', 'a resigned', 'work ended, aborted: true']);
    await Promise.all([a.stop(), b.stop()]);
    await fixture.expectNothingLeft();
  });

  test('report a failed onElected, after which the leader resigns and runs for election again', async () => {
    let fails = true;
    const a = fixture.candidate('a', undefined, {
      onElected: async () => {
        if (fails) throw new Error('No database');
      },
    });
    await fixture.happened('a failed');
    const b = fixture.candidate('b');
    await fixture.happened('b elected');
    fails = false;
    await b.stop();
    await fixture.happened('a elected', 2);
    expect(fixture.warnings.join('\n')).toContain('Election "scheduler": onElected threw: Error: No database');
    await a.stop();
    expect(fixture.history.at(-1)).toBe('a stopped');
    await fixture.expectNothingLeft();
  });

  test.each<[string, (signal: AbortSignal) => Promise<unknown>]>([
    ['an AbortError', async (signal) => pause(60_000, undefined, { signal })],
    ['its reason', async (signal) => once(signal, 'abort').then(() => signal.throwIfAborted())],
  ])('report nothing if onElected obeys its signal by throwing %s', async (_, work) => {
    const a = fixture.candidate('a', undefined, { onElected: async ({ signal }) => work(signal) });
    await fixture.happened('a elected');
    await a.stop();
    expect(fixture.warnings).toEqual([]);
  });

  test.each(['throws', 'rejects'])(
    'report an onRevoked that %s, and the candidate stays in the election',
    async (how) => {
      const a = fixture.candidate('a', undefined, {
        onRevoked: () => {
          if (how === 'throws') throw new Error('No farewell');
          return Promise.reject(new Error('No farewell'));
        },
      });
      await fixture.happened('a elected');
      await a.resign();
      await fixture.happened('a elected', 2);
      await a.stop();
      expect(fixture.warnings.filter((text) => text.includes('onRevoked threw: Error: No farewell'))).toHaveLength(2);
      await fixture.expectNothingLeft();
    },
  );

  test('may end the election and await its end', async () => {
    const a: Election = fixture.candidate('a', undefined, {
      onElected: async () => a.resign(),
      onRevoked: async () => a.stop(),
    });
    await fixture.happened('a resigned');
    await a.stop();
    expect(fixture.history).toEqual(['a elected', 'a resigned']);
    await fixture.expectNothingLeft();
  });

  test("run inside the leader's lock", async () => {
    const client = fixture.client();
    const inner = deferred<number>();
    const a = fixture.candidate('a', client, {
      onElected: async () => client.run('scheduler', (lock) => inner.resolve(lock.fencingToken)),
    });
    expect(await inner.promise).toBe(a.leadership?.fencingToken);
    await a.stop();
    await fixture.expectNothingLeft();
  });

  test('do not run inside the lock of the caller that ends the term', async () => {
    const client = fixture.client();
    const found: unknown[] = [];
    const a = fixture.candidate('a', client, {
      onRevoked: async () => client.tryRun('other', () => 'entered').then((result) => found.push(result)),
    });
    await fixture.happened('a elected');
    await client.run('other', async () => a.resign());
    expect(found).toEqual([{ ran: false, reason: 'busy' }]);
    await a.stop();
    await fixture.expectNothingLeft();
  });
});

describeWithRedis('An election', () => {
  const fixture = ElectionFixture.use();

  test('that ends on close() notifies the leader, lets it acquire other locks, and elects the next candidate at once', async () => {
    const client = fixture.client({ shutdown: { drain: '30s' } });
    const a = fixture.candidate('a', client, {
      onRevoked: async () => client.run('farewell', () => fixture.history.push('farewell')),
    });
    await fixture.happened('a elected');
    const waiting = fixture.candidate('waiting', client);
    const b = fixture.candidate('b');
    await fixture.queued(1);
    await client.close();
    await fixture.happened('b elected');
    expect(fixture.history).toEqual(['a elected', 'a shutdown', 'farewell', 'b elected']);
    expect([a.isLeader, waiting.isLeader, b.isLeader]).toEqual([false, false, true]);
    await Promise.all([a.stop(), waiting.stop()]);
    expect(() => fixture.candidate('late', client)).toThrow(LockShutdownError);
    await b.stop();
    await fixture.expectNothingLeft();
  });

  test('ends when the drain of close() times out, if the leader does not finish its work', async () => {
    const client = fixture.client({ shutdown: { drain: '200ms' } });
    const lost = recordEvents(client, 'lost');
    fixture.candidate('a', client, { onElected: async () => new Promise(() => {}) });
    await fixture.happened('a elected');
    await client.close();
    expect(fixture.history).toEqual(['a elected', 'a shutdown']);
    expect(lost).toMatchObject([{ key: 'scheduler', reason: 'shutdown' }]);
    expect(await fixture.isFree('scheduler')).toBe(true);
  });

  const wrong: [what: string, options: object, names: string][] = [
    ['no onElected', {}, 'onElected'],
    ['onRevoked is no function', { onElected: () => 1, onRevoked: 7 }, 'onRevoked'],
    ['wait', { onElected: () => 1, wait: '1s' }, 'wait'],
    ['a ttl of 0', { onElected: () => 1, ttl: 0 }, 'ttl'],
  ];
  test.each(wrong)('throws a LockArgumentError that names an invalid option: %s', (_, options, name) => {
    const elect = (): Election => fixture.client().elect('scheduler', options as ElectionOptions);
    expect(elect).toThrow(LockArgumentError);
    expect(elect).toThrow(`"${name}"`);
  });

  test('ends with its await using block', async () => {
    {
      await using a = fixture.candidate('a');
      await fixture.happened('a elected');
      expect(a.isLeader).toBe(true);
    }
    expect(fixture.history).toEqual(['a elected', 'a stopped']);
    await fixture.expectNothingLeft();
  });
});
