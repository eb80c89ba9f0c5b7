import { expect, test } from '@jest/globals';
import { Controller, Injectable, Param, Sse, type MessageEvent } from '@nestjs/common';
import { currentLock, Locked, LockedHandler } from 'nestjs-redis-lock';
import { Observable, Subject } from 'rxjs';
import { recordEvents } from '../../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../../support/servers/redis.js';
import { waitFor } from '../../../support/time/wait-for.js';
import { NestFixture, PLATFORMS } from '../../support/nest-fixture.js';

@Injectable()
class Feed {
  source = new Subject<string>();

  events(id: string): Observable<MessageEvent> {
    return new Observable((subscriber) => {
      subscriber.next({ data: `open ${id} under ${currentLock().key}` });
      subscriber.add(
        this.source.subscribe({
          next: (data) => subscriber.next({ data }),
          error: (error) => subscriber.error(error),
          complete: () => subscriber.complete(),
        }),
      );
    });
  }
}

@Controller()
class FeedController {
  constructor(private readonly feed: Feed) {}

  @Sse('above/:id')
  @Locked('feed:<id>', { wait: '20s' })
  above(@Param('id') id: string): Observable<MessageEvent> {
    return this.feed.events(id);
  }

  @Locked('feed:<id>', { wait: '20s' })
  @Sse('below/:id')
  below(@Param('id') id: string): Observable<MessageEvent> {
    return this.feed.events(id);
  }

  @Sse('handler/:id')
  @LockedHandler('feed:<params.id>', { wait: '20s' })
  handler(@Param('id') id: string): Observable<MessageEvent> {
    return this.feed.events(id);
  }

  @Sse('no-wait/:id')
  @Locked('feed:<id>', { wait: 0 })
  noWait(@Param('id') id: string): Observable<MessageEvent> {
    return this.feed.events(id);
  }

  @Sse('no-wait-handler/:id')
  @LockedHandler('feed:<params.id>', { wait: 0 })
  noWaitHandler(@Param('id') id: string): Observable<MessageEvent> {
    return this.feed.events(id);
  }

  @Sse('short-wait/:id')
  @Locked('feed:<id>', { wait: '100ms' })
  shortWait(@Param('id') id: string): Observable<MessageEvent> {
    return this.feed.events(id);
  }

  @Sse('short-wait-handler/:id')
  @LockedHandler('feed:<params.id>', { wait: '100ms' })
  shortWaitHandler(@Param('id') id: string): Observable<MessageEvent> {
    return this.feed.events(id);
  }
}

const ROUTES = ['above', 'below', 'handler'];

describeWithRedis('A locked @Sse route', () => {
  const fixture = NestFixture.use();

  for (const platform of PLATFORMS) {
    const start = async () => {
      const server = await fixture.server({ controllers: [FeedController], providers: [Feed], platform });
      return {
        server,
        feed: server.app.get(Feed),
        acquired: recordEvents(server.locks, 'acquired'),
        released: recordEvents(server.locks, 'released'),
        refused: recordEvents(server.locks, 'refused'),
      };
    };

    test.each(ROUTES)(`holds the lock until the client disconnects: %s on ${platform}`, async (route) => {
      const { server, feed, released } = await start();
      const stream = await server.open(`/${route}/7`);
      await stream.untilText('open 7 under feed:7');
      feed.source.next('tick');
      await stream.untilText('tick');
      expect(await fixture.lockedKeys()).toEqual(['feed:7']);
      stream.leave();
      await fixture.expectNothingLocked();
      await waitFor(() => released.length > 0);
      expect(released).toHaveLength(1);
      expect(feed.source.observed).toBe(false);
    });

    test.each(ROUTES)(`holds the lock until the stream completes or fails: %s on ${platform}`, async (route) => {
      const { server, feed, released } = await start();
      for (const end of ['complete', 'error'] as const) {
        const stream = await server.open(`/${route}/7`);
        await stream.untilText('open 7 under feed:7');
        expect(await fixture.lockedKeys()).toEqual(['feed:7']);
        if (end === 'error') feed.source.error(new Error('it broke'));
        else feed.source.complete();
        feed.source = new Subject();
        expect(await stream.rest()).toContain(end === 'error' ? 'event: error' : 'open 7');
        await fixture.expectNothingLocked();
      }
      await waitFor(() => released.length > 1);
      expect(released).toMatchObject([{ outcome: 'released' }, { outcome: 'released' }]);
    });

    test.each(ROUTES)(`takes no lock if the client disconnects while waiting: %s on ${platform}`, async (route) => {
      const { server, feed, acquired, refused } = await start();
      const elsewhere = await fixture.lockElsewhere('feed:7');
      const { requested } = await fixture.watchRequests('feed:7');
      const { client } = server.begin(`/${route}/7`);
      await requested();
      client.abort();
      await waitFor(() => refused.length > 0);
      expect(refused).toMatchObject([{ key: 'feed:7', code: 'LOCK_ABORTED' }]);
      await elsewhere.release();
      await fixture.expectNothingLocked();
      expect([acquired.length, feed.source.observed]).toEqual([0, false]);
    });

    test.each(['no-wait', 'no-wait-handler', 'short-wait', 'short-wait-handler'])(
      `reports a busy lock to the client without the key: %s on ${platform}`,
      async (route) => {
        const { server } = await start();
        // Behind a holder in its own process, a short wait times out however late Redis replies.
        await (route.startsWith('short-wait') ? server.locks.acquire('feed:7') : fixture.lockElsewhere('feed:7'));
        // Nest sends a 200 in the next turn of the event loop, so the status depends on whether Redis has replied by
        // then.
        const { status, text } = await server.get(`/${route}/7`);
        expect([200, 429]).toContain(status);
        expect(text).toContain('System busy, please try later');
        expect(text).not.toContain('feed:7');
      },
    );
  }
});
