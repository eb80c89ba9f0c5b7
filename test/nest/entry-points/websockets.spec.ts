import { describe, expect, test } from '@jest/globals';
import { ApolloDriver } from '@nestjs/apollo';
import { Controller, Get, UseFilters, UseGuards } from '@nestjs/common';
import { GraphQLModule, Resolver } from '@nestjs/graphql';
import {
  ConnectedSocket,
  MessageBody,
  SubscribeMessage,
  WebSocketGateway,
  type OnGatewayConnection,
  type OnGatewayDisconnect,
  type WsResponse,
} from '@nestjs/websockets';
import { currentLock, Locked, LockedHandler } from 'nestjs-redis-lock';
import { Observable, of, Subject } from 'rxjs';
import { NestFixture } from '../support/nest-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { LockWsFilter } from './filters.js';
import { gateway, SOCKET_LIBRARIES } from './sockets.js';

interface OrderDto {
  id: number;
}

interface Client {
  user?: { id: number };
}

const respond = (order: OrderDto): WsResponse<string> => ({
  event: 'done',
  data: `${order.id} under ${currentLock().key}`,
});

@WebSocketGateway()
class OrdersGateway implements OnGatewayConnection<Client>, OnGatewayDisconnect {
  readonly source = new Subject<WsResponse<string>>();
  readonly entered = deferred();
  readonly leave = deferred();
  readonly left = deferred();
  readonly held: boolean[] = [];

  /** Sets the user, as a guard or middleware would. */
  handleConnection(client: Client): void {
    client.user = { id: 3 };
  }

  handleDisconnect(): void {
    this.left.resolve();
  }

  @Locked('order:<order.id>', { wait: 0 })
  @SubscribeMessage('locked-above')
  async lockedAbove(@MessageBody() order: OrderDto): Promise<WsResponse<string>> {
    return respond(order);
  }

  @SubscribeMessage('locked-below')
  @Locked('order:<order.id>', { wait: 0 })
  async lockedBelow(@MessageBody() order: OrderDto): Promise<WsResponse<string>> {
    return respond(order);
  }

  @LockedHandler('order:<data.id:int>', { wait: 0 })
  @SubscribeMessage('handler-above')
  handlerAbove(@MessageBody() order: OrderDto): WsResponse<string> {
    return respond(order);
  }

  @SubscribeMessage('handler-below')
  @LockedHandler('order:<data.id:int>', { wait: 0 })
  handlerBelow(@MessageBody() order: OrderDto): WsResponse<string> {
    return respond(order);
  }

  @UseFilters(LockWsFilter)
  @SubscribeMessage('filtered')
  @LockedHandler('order:<data.id:int>', { wait: 0 })
  filtered(@MessageBody() order: OrderDto): WsResponse<string> {
    return respond(order);
  }

  @SubscribeMessage('client')
  @LockedHandler('cart:<client.user.id>:<data.id>', { wait: 0 })
  ofClient(@MessageBody() order: OrderDto, @ConnectedSocket() client: Client): WsResponse<string> {
    return { event: 'done', data: `${client.user?.id} and ${respond(order).data}` };
  }

  @SubscribeMessage('stream')
  @LockedHandler('order:<data.id>', { wait: '30s' })
  stream(@MessageBody() order: OrderDto): Observable<WsResponse<string>> {
    return this.streamOf(order);
  }

  @SubscribeMessage('locked-stream')
  @Locked('order:<order.id>', { wait: '30s' })
  lockedStream(@MessageBody() order: OrderDto): Observable<WsResponse<string>> {
    return this.streamOf(order);
  }

  @SubscribeMessage('quiet')
  quiet(): void {}

  @SubscribeMessage('slow')
  @LockedHandler('order:<data.id>', { wait: 0 })
  async slow(@MessageBody() order: OrderDto): Promise<WsResponse<string>> {
    return this.work(order);
  }

  @SubscribeMessage('locked-slow')
  @Locked('order:<order.id>', { wait: 0 })
  async lockedSlow(@MessageBody() order: OrderDto): Promise<WsResponse<string>> {
    return this.work(order);
  }

  private async work(order: OrderDto): Promise<WsResponse<string>> {
    this.entered.resolve();
    await this.leave.promise;
    this.held.push(currentLock().held);
    return respond(order);
  }

  private streamOf(order: OrderDto): Observable<WsResponse<string>> {
    return new Observable((subscriber) => {
      subscriber.next(respond(order));
      subscriber.add(this.source.subscribe(subscriber));
    });
  }
}

const MESSAGES = ['locked-above', 'locked-below', 'handler-above', 'handler-below'];
const STREAMS = ['stream', 'locked-stream'];

describeWithRedis('A locked gateway handler', () => {
  const fixture = NestFixture.use();

  describe.each(SOCKET_LIBRARIES)('over %s', (library) => {
    const start = async () => {
      const { server, connect } = await gateway(fixture, library, { providers: [OrdersGateway] });
      return { gateway: server.app.get(OrdersGateway), connect, client: await connect() };
    };

    test('runs under the lock of the message data, in either decorator order', async () => {
      const { client } = await start();
      for (const message of MESSAGES) {
        client.send(message, { id: 7 });
        expect(await client.next()).toEqual({ event: 'done', data: '7 under order:7' });
      }
      await fixture.expectNothingLocked();
    });

    test('releases the lock before the client receives a plain result', async () => {
      const { client } = await start();
      for (let round = 0; round < 50; round++) {
        client.send('handler-below', { id: 7 });
        expect(await client.next()).toEqual({ event: 'done', data: '7 under order:7' });
      }
    });

    test('logs a busy lock, sends the client a generic exception, and serves other keys', async () => {
      const { client } = await start();
      await fixture.lockElsewhere('order:7');
      for (const message of MESSAGES) {
        client.send(message, { id: 7 });
        expect(await client.next()).toEqual({
          event: 'exception',
          data: { status: 'error', message: 'Internal server error', cause: { pattern: message, data: { id: 7 } } },
        });
        expect(fixture.logs.of('error').at(-1)).toContain('Lock "order:7" is busy');
        client.send(message, { id: 8 });
        expect(await client.next()).toEqual({ event: 'done', data: '8 under order:8' });
      }
    });

    test('sends the error code but not the key with the filter from the manual', async () => {
      const { client } = await start();
      await fixture.lockElsewhere('order:7');
      client.send('filtered', { id: 7 });
      expect(await client.next()).toEqual({
        event: 'exception',
        data: { status: 'error', code: 'LOCK_BUSY', httpStatus: 429, message: 'Busy, please try again' },
      });
      client.send('filtered', { id: '07' });
      expect(await client.next()).toMatchObject({ data: { code: 'LOCK_ARGUMENT', httpStatus: 400 } });
      expect(fixture.logs.of('error')).toEqual([]);
    });

    test('can use the client in its key', async () => {
      const { client } = await start();
      client.send('client', { id: 7 });
      expect(await client.next()).toEqual({ event: 'done', data: '3 and 7 under cart:3:7' });
      await fixture.expectNothingLocked();
    });

    test.each(['slow', 'locked-slow'])(
      'holds the lock until its promise settles, even if the client disconnects (%s)',
      async (message) => {
        const { client, gateway: orders } = await start();
        client.send(message, { id: 7 });
        await orders.entered.promise;
        client.leave();
        await orders.left.promise;
        expect(await fixture.lockedKeys()).toEqual(['order:7']);
        orders.leave.resolve();
        await fixture.expectNothingLocked();
        expect(orders.held).toEqual([true]);
      },
    );

    test('leaves a handler alone that has no lock and returns nothing', async () => {
      const { client } = await start();
      client.send('quiet', {});
      client.send('locked-above', { id: 7 });
      expect(await client.next()).toEqual({ event: 'done', data: '7 under order:7' });
    });

    test('runs if the client disconnects during a guard', async () => {
      const [guarding, left, saved] = [deferred(), deferred(), deferred<string>()];
      const canActivate = async () => {
        guarding.resolve();
        await left.promise;
        return true;
      };
      @WebSocketGateway()
      class Drafts {
        handleDisconnect = () => left.resolve();

        @UseGuards({ canActivate })
        @SubscribeMessage('save')
        @Locked('draft')
        async save() {
          saved.resolve(currentLock().key);
        }
      }
      const { connect } = await gateway(fixture, library, { providers: [Drafts] });
      const client = await connect();
      client.send('save', {});
      await guarding.promise;
      client.leave();
      expect(await saved.promise).toBe('draft');
    });

    test.each(STREAMS)('holds the lock until its Observable completes (%s)', async (stream) => {
      const { client, gateway: orders } = await start();
      client.send(stream, { id: 7 });
      expect(await client.next()).toEqual({ event: 'done', data: '7 under order:7' });
      expect(await fixture.lockedKeys()).toEqual(['order:7']);
      await waitFor(() => orders.source.observed);
      orders.source.next({ event: 'more', data: 'still' });
      expect(await client.next()).toEqual({ event: 'more', data: 'still' });
      orders.source.complete();
      await fixture.expectNothingLocked();
    });

    test.each(STREAMS)('releases the lock if the client disconnects during an Observable (%s)', async (stream) => {
      const { client, gateway: orders } = await start();
      client.send(stream, { id: 7 });
      await client.next();
      await waitFor(() => orders.source.observed);
      client.leave();
      await fixture.expectNothingLocked();
      expect(orders.source.observed).toBe(false);
    });

    test.each(STREAMS)('leaves the queue if the client disconnects while waiting (%s)', async (stream) => {
      const { client, gateway: orders } = await start();
      const elsewhere = await fixture.lockElsewhere('order:7');
      const { requested } = await fixture.watchRequests('order:7');
      client.send(stream, { id: 7 });
      await requested();
      await waitFor(async () => (await fixture.redis.exists(`${fixture.redisKey('order:7')}:queue`)) === 1);
      client.leave();
      await waitFor(async () => (await fixture.redis.exists(`${fixture.redisKey('order:7')}:queue`)) === 0);
      await elsewhere.release();
      await fixture.expectNothingLocked();
      expect(orders.source.observed).toBe(false);
    });
  });

  test('serves messages, and still maps lock errors, if it is a route too', async () => {
    @Controller()
    @WebSocketGateway()
    class Totals {
      @Get()
      @SubscribeMessage('total')
      @Locked('total', { wait: 0 })
      total(): Observable<WsResponse<number>> {
        return of({ event: 'done', data: 7 });
      }
    }
    const { server, connect } = await gateway(fixture, 'ws', { controllers: [Totals], providers: [Totals] });
    const client = await connect();
    client.send('total', {});
    expect(await client.next()).toEqual({ event: 'done', data: 7 });
    await fixture.expectNothingLocked();
    await fixture.lockElsewhere('total');
    expect((await server.get('/')).status).toBe(429);
  });

  test('serves messages, and still maps lock errors, if it is a resolver too', async () => {
    @Resolver('Query')
    @WebSocketGateway()
    class Totals {
      @SubscribeMessage('total')
      @Locked('total', { wait: 0 })
      total(): Observable<WsResponse<number>> {
        return of({ event: 'done', data: 7 });
      }
    }
    const imports = [GraphQLModule.forRoot({ driver: ApolloDriver, typeDefs: 'type Query { total: Int }' })];
    const { server, connect } = await gateway(fixture, 'ws', { imports, providers: [Totals] });
    const client = await connect();
    client.send('total', {});
    expect(await client.next()).toEqual({ event: 'done', data: 7 });
    await fixture.expectNothingLocked();
    await fixture.lockElsewhere('total');
    expect((await server.post('/graphql', { query: '{ total }' })).json).toMatchObject({
      errors: [{ extensions: { code: 'LOCK_BUSY' } }],
    });
  });
});
