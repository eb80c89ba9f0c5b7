import { PassThrough } from 'node:stream';
import { describe, expect, jest, test } from '@jest/globals';
import { ApolloDriver } from '@nestjs/apollo';
import { Catch, type ExceptionFilter, type Type } from '@nestjs/common';
import { GraphQLModule, Query, Resolver } from '@nestjs/graphql';
import { MercuriusDriver } from '@nestjs/mercurius';
import { createClient } from 'graphql-ws';
import { LockGraphqlException, LockLostError } from 'nestjs-redis-lock';
import { makeLost } from 'nestjs-redis-lock/testing';
import { WebSocket } from 'ws';
import { locksOf, NestFixture } from '../../nest/support/nest-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { importRecipe } from './recipe.js';

const PAGE = 'docs/graphql.md';
const WITH_ENTRY = { http: { LOCK_LOST: {} } };

const syncOrder = jest.fn<() => Promise<string>>();
const subscribe = jest.fn<() => Promise<AsyncIterable<unknown>>>();
const { Orders } = await importRecipe<{ Orders: Type }>(PAGE, 'class Orders', { given: { syncOrder } });
const { OrderChanges } = await importRecipe<{ OrderChanges: Type }>(PAGE, 'class OrderChanges', {
  given: { subscribe },
});

/** A schema needs a query. */
@Resolver()
class Status {
  @Query(() => Boolean)
  isUp(): boolean {
    return true;
  }
}

/** How an app differs from one that follows the whole page. */
interface Setup {
  lock?: object;
  filters?: ExceptionFilter[];
}

describeWithRedis('The GraphQL recipes', () => {
  const fixture = NestFixture.use();

  describe.each([
    ['Apollo', ApolloDriver, 'express', { subscriptions: { 'graphql-ws': true } }],
    ['Mercurius', MercuriusDriver, 'fastify', { subscription: true }],
  ] as const)('on %s', (_, driver, platform, options) => {
    async function startNode({ lock = {}, filters = [] }: Setup = {}) {
      const server = await fixture.server({
        platform,
        lock,
        imports: [GraphQLModule.forRoot({ driver, autoSchemaFile: true, ...options })],
        providers: [Orders, OrderChanges, Status],
        configure: (app) => app.useGlobalFilters(...filters),
      });
      const url = `${server.url.replace('http', 'ws')}/graphql`;
      const client = createClient({ url, webSocketImpl: WebSocket, retryAttempts: 0 });
      fixture.closeLater(() => client.dispose());
      return {
        locks: locksOf(server.app),
        post: async (query = 'mutation { sync(id: "7") }') => (await server.post('/graphql', { query })).json,
        watch: () => client.iterate({ query: 'subscription { changes(id: "7") }' }),
      };
    }

    test('refuse a concurrent mutation on another node with LOCK_BUSY', async () => {
      const [one, other] = [await startNode(), await startNode()];
      const work = deferred<string>();
      syncOrder.mockReturnValue(work.promise);
      const first = one.post();
      await waitFor(async () => fixture.isLocked('order:7'));
      expect(await other.post()).toMatchObject({
        errors: [{ message: 'System busy, please try later', extensions: { code: 'LOCK_BUSY' } }],
      });
      work.resolve('synced');
      expect(await first).toEqual({ data: { sync: 'synced' } });
      expect(await other.post()).toEqual({ data: { sync: 'synced' } });
    });

    /** Returns the response to a mutation that loses its lock. */
    async function loseLock(setup: Setup): Promise<unknown> {
      const { locks, post } = await startNode(setup);
      syncOrder.mockImplementationOnce(async () => makeLost(locks, 'order:7').then(() => 'synced'));
      return post();
    }

    test("don't show the key of a mutation's lost lock", async () => {
      const response = await loseLock({});
      expect(response).toMatchObject({ errors: [{ message: expect.stringContaining('The lock was lost') }] });
      expect(JSON.stringify(response)).not.toContain('order:');
    });

    test('give a lost lock a code if it has an entry in "http"', async () => {
      const response = await loseLock({ lock: WITH_ENTRY });
      expect(response).toMatchObject({ errors: [{ message: 'Lock failed', extensions: { code: 'LOCK_LOST' } }] });
      expect(JSON.stringify(response)).not.toContain('order:');
    });

    test('give filters a LockGraphqlException in place of the LockLostError only with that entry', async () => {
      const [ofError, ofException] = [filterFor(LockLostError), filterFor(LockGraphqlException)];
      await loseLock({ filters: [ofException, ofError], lock: WITH_ENTRY });
      expect(ofError.caught).toEqual([]);
      expect(ofException.caught.map(({ cause }) => cause)).toEqual([expect.any(LockLostError)]);

      await loseLock({ filters: [ofError] });
      expect(ofError.caught).toHaveLength(1);
    });

    test.each(['ends', 'has another event'])(
      'admit one subscriber, and fail it after a loss when its source %s',
      async (then) => {
        const [one, other] = [await startNode(), await startNode()];
        const events = new PassThrough({ objectMode: true });
        subscribe.mockResolvedValue(events);
        const changes = one.watch();
        events.write({ changes: 'paid' });
        expect((await changes.next()).value).toEqual({ data: { changes: 'paid' } });
        expect(await nextText(other.watch())).toContain('LOCK_TIMEOUT');

        await makeLost(one.locks, 'watcher:7');
        if (then === 'ends') events.end();
        else events.write({ changes: 'shipped' });
        const text = await nextText(changes);
        expect(text).toContain('The lock was lost');
        expect(text).not.toContain('watcher:');
      },
    );
  });
});

/** An exception filter that records what it catches. */
function filterFor(type: Type<Error>): ExceptionFilter & { caught: Error[] } {
  @Catch(type)
  class Recorder {
    readonly caught: Error[] = [];

    catch(error: Error): Error {
      this.caught.push(error);
      return error;
    }
  }
  return new Recorder();
}

/** What a subscriber gets next: a result, errors, or the reason for a closed socket. */
async function nextText(subscription: AsyncIterator<unknown>): Promise<string> {
  return JSON.stringify(await subscription.next().catch((error: { reason?: string }) => error.reason ?? error));
}
