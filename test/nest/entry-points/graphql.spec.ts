// Longer than other specs: one application shows queries, mutations, fields and subscriptions.
import { EventEmitter, on } from 'node:events';
import { expect, test } from '@jest/globals';
import { UseGuards, type CanActivate, type ExecutionContext } from '@nestjs/common';
import { ApolloDriver, type ApolloDriverConfig } from '@nestjs/apollo';
import {
  Args,
  Field,
  GraphQLModule,
  Int,
  Mutation,
  ObjectType,
  Parent,
  Query,
  ResolveField,
  Resolver,
  Subscription,
} from '@nestjs/graphql';
import { createClient, type Client } from 'graphql-ws';
import { currentLock, Locked, LockedHandler, type RedisLockModuleOptions } from 'nestjs-redis-lock';
import { WebSocket } from 'ws';
import { NestFixture } from '../support/nest-fixture.js';
import type { TestServer } from '../support/test-server.js';
import { describeWithRedis } from '../../support/redis.js';
import { waitFor } from '../../support/wait-for.js';

@ObjectType()
class Order {
  @Field(() => Int)
  id!: number;
}

/** As Passport does. */
class Authenticated implements CanActivate {
  canActivate(context: ExecutionContext): boolean {
    const { req } = context.getArgByIndex<{ req: { user?: object } }>(2);
    req.user = { id: 3 };
    return true;
  }
}

const under = (id: number): string => `${id} under ${currentLock().key}`;

@Resolver(() => Order)
class Orders {
  readonly emitter = new EventEmitter();

  @Query(() => Order)
  order(@Args('id', { type: () => Int }) id: number): Order {
    return { id };
  }

  @Locked('order:<id>', { wait: 0 })
  @Query(() => String)
  async lockedAbove(@Args('id', { type: () => Int }) id: number): Promise<string> {
    return under(id);
  }

  @Query(() => String)
  @Locked('order:<id>', { wait: 0 })
  async lockedBelow(@Args('id', { type: () => Int }) id: number): Promise<string> {
    return under(id);
  }

  @LockedHandler('order:<args.id:int>', { wait: 0 })
  @Mutation(() => String)
  handlerAbove(@Args('id', { type: () => Int }) id: number): string {
    return under(id);
  }

  @Mutation(() => String)
  @LockedHandler('order:<args.id:int>', { wait: 0 })
  handlerBelow(@Args('id', { type: () => Int }) id: number): string {
    return under(id);
  }

  @Mutation(() => String)
  @LockedHandler('order:<args.id:int>', { wait: 0 })
  byText(@Args('id') id: string): string {
    return id;
  }

  @UseGuards(Authenticated)
  @Mutation(() => String)
  @LockedHandler('cart:<user.id>:<context.req.method>', { wait: 0 })
  cart(): string {
    return currentLock().key;
  }

  @ResolveField(() => String)
  @Locked('field:<order.id>', { wait: 0 })
  async lockedField(@Parent() order: Order): Promise<string> {
    return under(order.id);
  }

  @ResolveField(() => String)
  @LockedHandler('field:<parent.id>', { wait: 0 })
  handlerField(): string {
    return lockOrNone();
  }

  @Subscription(() => String, { resolve: (value: string) => value })
  @LockedHandler('feed:<args.id>', { wait: 0 })
  feed(@Args('id', { type: () => Int }) id: number): AsyncIterable<string> {
    return textsOf(on(this.emitter, `feed ${id}`));
  }
}

function lockOrNone(): string {
  try {
    return currentLock().key;
  } catch {
    return 'none';
  }
}

/** No generator: one that waits for an event cannot be left before the event comes. */
function textsOf(events: AsyncIterableIterator<unknown[]>): AsyncIterableIterator<string> {
  return {
    [Symbol.asyncIterator]() {
      return this;
    },
    next: async () => {
      const { done, value } = (await events.next()) as IteratorResult<string[]>;
      return done ? { done, value } : { done: false, value: `${value[0]} under ${lockOrNone()}` };
    },
    return: async () => {
      await events.return?.();
      return { done: true, value: undefined };
    },
  };
}

interface GraphqlAnswer {
  data?: Record<string, unknown> | null;
  errors?: { message: string; extensions: Record<string, unknown> }[];
}

/** What the loser is told. */
const BUSY = { message: 'System busy, please try later', extensions: { code: 'LOCK_BUSY', statusCode: 429 } };

const QUERIES = ['query lockedAbove', 'query lockedBelow', 'mutation handlerAbove', 'mutation handlerBelow'];

describeWithRedis('Locked resolvers of GraphQL', () => {
  const fixture = NestFixture.use();

  const start = async (options: Partial<ApolloDriverConfig> = {}, lock: Partial<RedisLockModuleOptions> = {}) => {
    const server = await fixture.server({
      lock,
      imports: [
        GraphQLModule.forRoot<ApolloDriverConfig>({
          driver: ApolloDriver,
          autoSchemaFile: true,
          subscriptions: { 'graphql-ws': true },
          includeStacktraceInErrorResponses: false,
          ...options,
        }),
      ],
      providers: [Orders],
    });
    const ask = async (query: string): Promise<GraphqlAnswer> => {
      const { json } = await server.post('/graphql', { query });
      return json as GraphqlAnswer;
    };
    return { server, ask, orders: server.app.get(Orders) };
  };
  const subscriber = (server: TestServer): Client => {
    const client = createClient({
      url: `${server.url.replace('http', 'ws')}/graphql`,
      webSocketImpl: WebSocket,
      retryAttempts: 0,
    });
    fixture.closeLater(() => client.dispose());
    return client;
  };

  test('a query and a mutation → answered under the lock of their arguments, whatever the order of the decorators', async () => {
    const { ask } = await start();
    for (const query of QUERIES) {
      const [kind, name = ''] = query.split(' ');
      expect(await ask(`${kind} { ${name}(id: 7) }`)).toEqual({ data: { [name]: '7 under order:7' } });
    }
    await fixture.expectNothingLocked();
  });

  test('what is locked elsewhere → the code and no key, and nothing in the log; other keys go on', async () => {
    const { ask } = await start();
    await fixture.lockElsewhere('order:7');
    for (const query of QUERIES) {
      const [kind, name = ''] = query.split(' ');
      const { data, errors } = await ask(`${kind} { seven: ${name}(id: 7) }`);
      expect(data).toBeNull();
      expect(errors).toEqual([expect.objectContaining(BUSY)]);
      expect(await ask(`${kind} { ${name}(id: 8) }`)).toEqual({ data: { [name]: '8 under order:8' } });
    }
    expect(fixture.logs.of('error')).toEqual([]);
  });

  test('the answer that the option http gives; http: false → the error itself, with the key in its message', async () => {
    const told = await start({}, { http: { LOCK_BUSY: { status: 409, message: 'Your order is on its way' } } });
    const raw = await start({}, { http: false });
    await fixture.lockElsewhere('order:7');
    const [, , mutation = ''] = QUERIES;
    const query = `${mutation}(id: 7)`.replace(' ', ' { ').concat(' }');
    expect((await told.ask(query)).errors).toEqual([
      expect.objectContaining({
        message: 'Your order is on its way',
        extensions: { code: 'LOCK_BUSY', statusCode: 409 },
      }),
    ]);
    expect((await raw.ask(query)).errors).toEqual([
      expect.objectContaining({ message: expect.stringContaining('Lock "order:7" is busy: ') }),
    ]);
  });

  test('a value that fits no key → 400, with the name of the argument', async () => {
    const { ask } = await start();
    expect((await ask('mutation { byText(id: "x") }')).errors).toEqual([
      expect.objectContaining({
        message: 'Invalid lock key: check args.id:int',
        extensions: { code: 'LOCK_ARGUMENT', statusCode: 400 },
      }),
    ]);
  });

  test('the user and the context → may be named', async () => {
    const { ask } = await start();
    expect(await ask('mutation { cart }')).toEqual({ data: { cart: 'cart:3:POST' } });
  });

  test('a resolved field → @Locked always, @LockedHandler only where fields have interceptors', async () => {
    const { ask } = await start();
    const { ask: askEnhanced } = await start({ fieldResolverEnhancers: ['interceptors'] });
    const query = '{ order(id: 7) { lockedField handlerField } }';
    expect(await ask(query)).toEqual({ data: { order: { lockedField: '7 under field:7', handlerField: 'none' } } });
    const enhanced = await askEnhanced('{ order(id: 7) { handlerField } }');
    expect(enhanced).toEqual({ data: { order: { handlerField: 'field:7' } } });

    await fixture.lockElsewhere('field:8');
    const busy = '{ order(id: 8) { lockedField } }';
    expect((await ask(busy)).errors).toMatchObject([{ message: expect.stringContaining('Lock "field:8" is busy') }]);
    expect((await askEnhanced(busy)).errors).toMatchObject([BUSY]);
  });

  test('a subscription → locked until the client ends it, and its steps are under the lock', async () => {
    const { server, orders } = await start();
    const client = subscriber(server);
    const feed = client.iterate({ query: 'subscription { feed(id: 7) }' });
    const first = feed.next();
    await waitFor(() => orders.emitter.listenerCount('feed 7') === 1);
    expect(await fixture.lockedKeys()).toEqual(['feed:7']);
    orders.emitter.emit('feed 7', 'one');
    expect(await first).toEqual({ done: false, value: { data: { feed: 'one under feed:7' } } });

    const loser = client.iterate({ query: 'subscription { feed(id: 7) }' });
    const { value: refused } = await loser.next();
    expect(refused?.errors).toEqual([expect.objectContaining(BUSY)]);

    await feed.return?.();
    await fixture.expectNothingLocked();
    expect(orders.emitter.listenerCount('feed 7')).toBe(0);
  });

  test('a client that goes away in the middle of a subscription → its lock is free', async () => {
    const { server, orders } = await start();
    const client = subscriber(server);
    const feed = client.iterate({ query: 'subscription { feed(id: 7) }' });
    feed.next().catch(() => undefined);
    await waitFor(() => orders.emitter.listenerCount('feed 7') === 1);
    client.terminate();
    await fixture.expectNothingLocked();
    expect(orders.emitter.listenerCount('feed 7')).toBe(0);
  });
});
