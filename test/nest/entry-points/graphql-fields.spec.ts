import { expect, test } from '@jest/globals';
import { ApolloDriver, type ApolloDriverConfig } from '@nestjs/apollo';
import { GraphQLModule, Query, ResolveField, Resolver, Subscription } from '@nestjs/graphql';
import { Locked, LockedHandler, type LockedOptions } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture } from '../support/nest-fixture.js';

const typeDefs = 'type Order { total: Int } type Query { order: Order, total: Int }';
const UNLOCKED = {
  type: 'Order',
  field: ResolveField('total'),
  lock: LockedHandler('total'),
  /** The `fieldResolverEnhancers` of each GraphQL module. */
  modules: [undefined] as (('guards' | 'interceptors')[] | undefined)[],
};

describeWithRedis('The start of an app with a locked GraphQL field', () => {
  const fixture = NestFixture.use();

  test.each<[number, string, Partial<typeof UNLOCKED>]>([
    [1, 'without enhancers', {}],
    [1, 'with only guards', { modules: [['guards']] }],
    [0, 'with interceptors', { modules: [['interceptors']] }],
    [0, 'if one of two modules has them', { modules: [undefined, ['interceptors']] }],
    [0, 'without GraphQL, as in a worker', { modules: [] }],
    [0, 'for a field of a root type', { type: 'Query' }],
    [0, 'for a query', { field: Query('total') }],
    [0, 'for @Locked', { lock: Locked('total') as MethodDecorator }],
  ])('finds %i faults %s', async (count, _, changes) => {
    const { type, field, lock, modules } = { ...UNLOCKED, ...changes };
    @Resolver(type)
    class Orders {
      @field
      @lock
      async total() {}
    }
    const imports = modules.map((fieldResolverEnhancers, at) =>
      GraphQLModule.forRoot({ driver: ApolloDriver, path: `/${at}`, typeDefs, fieldResolverEnhancers }),
    );
    const failure = await fixture.server({ imports, providers: [Orders] }).then(
      () => [],
      (error) => [String(error)],
    );
    const refusal = expect.stringMatching(
      /HANDLER_NOT_INTERCEPTED.*Orders\.total does nothing.*fieldResolverEnhancers: \['interceptors'\]\./,
    );
    expect(failure).toEqual(Array(count).fill(refusal));
  });

  test.each([
    ['changes the given options, which Nest reads', true, [1, []]],
    ['returns a copy of them, which Nest ignores', false, [0, [expect.stringContaining("in a driver's defaults")]]],
  ])('follows what happens if a driver turns on interceptors and %s', async (_, isInPlace, expected) => {
    class Driver extends ApolloDriver {
      override async mergeDefaultOptions(options: ApolloDriverConfig): Promise<ApolloDriverConfig> {
        const changed = Object.assign(isInPlace ? options : { ...options }, {
          fieldResolverEnhancers: ['interceptors'],
        });
        return super.mergeDefaultOptions(changed);
      }
    }
    @Resolver('Order')
    class Orders {
      @Query('order')
      order() {
        return {};
      }

      @ResolveField('total')
      @LockedHandler('total')
      async total() {
        return Number(await fixture.isLocked('total'));
      }
    }
    const imports = [GraphQLModule.forRoot({ driver: Driver, typeDefs })];
    const server = await fixture.server({
      imports,
      providers: [Orders],
      lock: { warnings: { HANDLER_NOT_INTERCEPTED: 'warn' } },
    });
    const { json } = await server.post('/graphql', { query: '{ order { total } }' });
    expect([(json as { data: { order: { total: number } } }).data.order.total, fixture.logs.of('warn')]).toEqual(
      expected,
    );
  });

  test("fails for @Locked on a subscription that returns a promise, unless it's meant for the setup", async () => {
    const startWith = async (options: LockedOptions): Promise<unknown> => {
      @Resolver()
      class Orders {
        @Locked('feed', options)
        @Subscription('feed')
        async feed() {}

        @Subscription('ticks')
        @Locked('ticks')
        async *ticks() {}
      }
      return fixture.module({ providers: [Orders] });
    };
    await expect(startWith({})).rejects.toThrow(/Orders\.feed: .*Use @LockedHandler, or set returns: 'promise'/);
    await expect(startWith({ returns: 'promise' })).resolves.toBeDefined();
  });
});
