import { expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { currentLock, Locked, LockBusyError, LockLostError } from 'nestjs-redis-lock';
import { defer, firstValueFrom, from, lastValueFrom, Observable, of, Subject, take, toArray } from 'rxjs';
import { recordEvents, rejection } from '../../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { locksOf, NestFixture } from '../../support/nest-fixture.js';

@Injectable()
class Feeds {
  calls = 0;
  unsubscribed = 0;
  source = new Subject<string>();
  readonly heldInSource: string[] = [];

  @Locked('feed:<id>', { wait: 0 })
  feed(id: number): Observable<string> {
    this.calls += id > 0 ? 1 : 0;
    return defer(() => {
      this.heldInSource.push(currentLock().key);
      return new Observable<string>((subscriber) => {
        subscriber.add(this.source.subscribe(subscriber));
        subscriber.add(() => this.unsubscribed++);
      });
    });
  }

  @Locked('feed:<id>', { wait: '20s' })
  waiting(id: number): Observable<number> {
    this.calls++;
    return of(id);
  }

  /** Emits synchronously and at length, so only unsubscribing from within `next` stops it early. */
  @Locked('feed:<id>', { wait: 0 })
  endless(id: number): Observable<number> {
    return from(this.manyValues(id));
  }

  private *manyValues(first: number): Generator<number> {
    for (let value = first; value < first + 1_000; value++) {
      this.calls++;
      yield value;
    }
  }

  @Locked('feed:<id>', { wait: 0, onBusy: 'skip' })
  skipped(id: number): Observable<number> {
    return of(id);
  }

  @Locked('feed:<id>', { wait: 0, returns: 'observable' })
  undeclared(id: number) {
    return of(id, currentLock().key);
  }
}

describeWithRedis('A locked Observable', () => {
  const fixture = NestFixture.use();

  async function start() {
    const app = await fixture.module({ providers: [Feeds] });
    const [acquired, released] = [recordEvents(locksOf(app), 'acquired'), recordEvents(locksOf(app), 'released')];
    return { feeds: app.get(Feeds), locks: locksOf(app), acquired, released };
  }

  test('is cold: each subscription acquires the lock and calls the method', async () => {
    const { feeds, acquired, released } = await start();
    const feed = feeds.feed(7);
    expect([feeds.calls, acquired.length]).toEqual([0, 0]);
    for (const round of [1, 2]) {
      const values = lastValueFrom(feed.pipe(toArray()));
      await waitFor(() => feeds.source.observed);
      feeds.source.next(`value ${round}`);
      feeds.source.complete();
      feeds.source = new Subject();
      expect(await values).toEqual([`value ${round}`]);
      expect([feeds.calls, acquired.length, released.length]).toEqual([round, round, round]);
    }
    expect(feeds.heldInSource).toEqual(['feed:7', 'feed:7']);
  });

  test('holds the lock until it completes, and releases it exactly once', async () => {
    const { feeds, released } = await start();
    const seen: string[] = [];
    const done = new Promise<void>((resolve, reject) =>
      feeds.feed(7).subscribe({ next: (value) => seen.push(value), complete: resolve, error: reject }),
    );
    await waitFor(() => feeds.source.observed);
    for (const value of ['a', 'b']) {
      feeds.source.next(value);
      expect(await rejection(firstValueFrom(feeds.feed(7)))).toBeInstanceOf(LockBusyError);
      expect(await fixture.isLocked('feed:7')).toBe(true);
    }
    feeds.source.complete();
    await done;
    // The lock is already free when the subscriber is notified of the completion.
    expect(released).toHaveLength(1);
    expect(await fixture.isLocked('feed:7')).toBe(false);
    expect(seen).toEqual(['a', 'b']);
    expect(released).toMatchObject([{ key: 'feed:7', outcome: 'released' }]);
  });

  test('releases the lock exactly once if it fails, and passes on the same error', async () => {
    const { feeds, released } = await start();
    const failing = rejection(lastValueFrom(feeds.feed(7)));
    await waitFor(() => feeds.source.observed);
    const error = new Error('the source broke');
    feeds.source.error(error);
    expect(await failing).toBe(error);
    expect(released).toHaveLength(1);
    expect(await fixture.isLocked('feed:7')).toBe(false);
    expect(released).toMatchObject([{ outcome: 'released' }]);
  });

  test('releases the lock exactly once and unsubscribes from the source if it is unsubscribed from', async () => {
    const { feeds, released } = await start();
    const subscription = feeds.feed(7).subscribe();
    await waitFor(() => feeds.source.observed);
    subscription.unsubscribe();
    subscription.unsubscribe();
    expect(feeds.unsubscribed).toBe(1);
    await fixture.expectNothingLocked();
    await waitFor(() => released.length > 0);
    expect(released).toMatchObject([{ outcome: 'released' }]);
  });

  test('stops a synchronous source as soon as the subscriber unsubscribes', async () => {
    const { feeds, released } = await start();
    expect(await lastValueFrom(feeds.endless(7).pipe(take(2), toArray()))).toEqual([7, 8]);
    expect(feeds.calls).toBeLessThan(10);
    await fixture.expectNothingLocked();
    await waitFor(() => released.length > 0);
    expect(released).toHaveLength(1);
  });

  test('leaves the queue and leaks no lock if it is unsubscribed from while waiting', async () => {
    const { feeds, locks, acquired } = await start();
    const refused = recordEvents(locks, 'refused');
    const elsewhere = await fixture.lockElsewhere('feed:7');
    const { requested } = await fixture.watchRequests('feed:7');
    const subscription = feeds.waiting(7).subscribe({ error: () => refused.push(undefined as never) });
    await requested();
    subscription.unsubscribe();
    await waitFor(() => refused.length > 0);
    expect(refused).toMatchObject([{ key: 'feed:7', code: 'LOCK_ABORTED' }]);

    await elsewhere.release();
    expect(await fixture.client().tryRun('feed:7', () => 'free')).toEqual({ ran: true, value: 'free' });
    expect([feeds.calls, acquired.length]).toEqual([0, 0]);
    await fixture.expectNothingLocked();
  });

  test('releases the lock without calling the method if it is unsubscribed from immediately', async () => {
    const { feeds } = await start();
    for (let times = 0; times < 50; times++) feeds.waiting(7).subscribe().unsubscribe();
    await fixture.expectNothingLocked();
    expect(await lastValueFrom(feeds.waiting(7))).toBe(7);
    expect(feeds.calls).toBe(1);
  });

  test('ends with a LockLostError that has the last value if the lock was lost', async () => {
    const { feeds } = await start();
    const failing = rejection(lastValueFrom(feeds.feed(7)));
    await waitFor(() => feeds.source.observed);
    feeds.source.next('last');
    await fixture.redis.del(fixture.redisKey('feed:7'));
    feeds.source.complete();
    const error = await failing;
    expect(error).toBeInstanceOf(LockLostError);
    expect(error).toMatchObject({ reason: 'taken', result: 'last' });
  });

  test("completes empty with onBusy: 'skip', and needs no declared type with returns: 'observable'", async () => {
    const { feeds } = await start();
    expect(await lastValueFrom(feeds.undeclared(7).pipe(toArray()))).toEqual([7, 'feed:7']);
    await fixture.lockElsewhere('feed:7');
    expect(await lastValueFrom(feeds.skipped(7), { defaultValue: 'nothing' })).toBe('nothing');
  });
});
