import { describe, expect, jest, test } from '@jest/globals';
import { untilQueued } from '../../support/inspecting/queue.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred } from '../../support/time/wait-for.js';
import { MemoryFixture } from '../../support/fixtures/memory-fixture.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';

describeWithRedis('Re-entry: nested calls that are not awaited', () => {
  const fixture = LockFixture.use();

  test('a child that requests the lock after it has ended acquires it again', async () => {
    const client = fixture.client();
    const ended = deferred();
    let child: Promise<number> | undefined;
    const parent = await client.run('order', (lock) => {
      child = ended.promise.then(async () => client.run('order', (own) => own.fencingToken));
      return lock.fencingToken;
    });
    expect(await fixture.isFree('order')).toBe(true);
    ended.resolve();
    expect(await child).toBeGreaterThan(parent);
    await fixture.expectNothingLeft();
  });

  test('a child that requests the lock after it has ended waits for the new holder', async () => {
    const client = fixture.client();
    const ended = deferred();
    const steps: string[] = [];
    let child: Promise<unknown> | undefined;
    await client.run('order', () => {
      child = ended.promise.then(async () => client.run('order', () => steps.push('child'), { wait: '1m' }));
    });
    const theirs = await fixture.client().acquire('order', { ttl: '1m' });
    ended.resolve();
    await untilQueued(fixture, 'order', 1);
    expect(await rejection(client.run('order', () => 'never', { wait: 200 }))).toMatchObject({ code: 'LOCK_TIMEOUT' });
    steps.push('somebody else');
    await theirs.release();
    await child;
    expect(steps).toEqual(['somebody else', 'child']);
    await fixture.expectNothingLeft();
  });

  test('with reentrant: true, a child that enters before the parent ends keeps the lock until it ends too', async () => {
    const client = fixture.client({ reentrant: true });
    const [entered, finish] = [deferred(), deferred()];
    let child: Promise<number> | undefined;
    const parent = await client.run('order', async (lock) => {
      child = client.run('order', async (own) => {
        entered.resolve();
        await finish.promise;
        expect(own.held).toBe(true);
        return own.fencingToken;
      });
      await entered.promise;
      return lock.fencingToken;
    });
    expect(await fixture.holds('order')).toHaveLength(1);
    expect(await fixture.client().tryAcquire('order')).toBeNull();
    finish.resolve();
    expect(await child).toBe(parent);
    await fixture.expectNothingLeft();
  });

  test('with reentrant: true, a child that still waits for its turn when the lock ends acquires it again', async () => {
    const client = fixture.client({ reentrant: true });
    const [entered, finish] = [deferred(), deferred()];
    const children: Promise<number>[] = [];
    const parent = await client.run('order', async (lock) => {
      children.push(
        client.run('order', async (own) => {
          entered.resolve();
          await finish.promise;
          return own.fencingToken;
        }),
        client.run('order', (own) => own.fencingToken, { wait: '1m' }),
      );
      await entered.promise;
      return lock.fencingToken;
    });
    finish.resolve();
    const [first, second] = await Promise.all(children);
    expect(first).toBe(parent);
    expect(second).toBeGreaterThan(parent);
    await fixture.expectNothingLeft();
  });
});

describe('A child that has waited for its parent', () => {
  const fixture = MemoryFixture.use();

  test('leaves no timer behind', async () => {
    const { client } = fixture.client();
    const end = deferred();
    let child: Promise<string> | undefined;
    const parent = client.run('order', async () => {
      child = client.run('order', () => 'ran', { wait: Infinity });
      await end.promise;
    });
    await fixture.pass(600);
    end.resolve();
    await parent;
    expect(await child).toBe('ran');
    const closed = client.close();
    await fixture.pass(1);
    await closed;
    expect(jest.getTimerCount()).toBe(0);
  });
});
