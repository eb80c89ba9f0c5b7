import { setImmediate } from 'node:timers/promises';
import { expect, jest, test } from '@jest/globals';
import { Controller, Post, Scope } from '@nestjs/common';
import { MessagePattern, type ClientProxy } from '@nestjs/microservices';
import { lastValueFrom, toArray } from 'rxjs';
import { InlineInterceptor, runInterceptorsInline } from '../../../libs/redis-lock/src/nest/http/inline-interceptor.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { microservice } from '../entry-points/microservice.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';

describeWithRedis('A handler without a lock that returns client.emit()', () => {
  const fixture = NestFixture.use();
  let client: ClientProxy;

  @Controller()
  class Orders {
    @Post('plain')
    @MessagePattern('plain')
    plain(): unknown {
      return client.emit('created', {});
    }

    @Post('async')
    @MessagePattern('async')
    async saved(): Promise<unknown> {
      // Without an `await`, such a route fails since Nest 11.2, also without the module.
      await setImmediate();
      return client.emit('created', {});
    }
  }

  test.each(PLATFORMS)('succeeds as a route on %s', async (platform) => {
    ({ client } = await microservice(fixture, 'TCP', {}));
    const server = await fixture.server({ platform, controllers: [Orders] });
    // A route's first request takes the interceptor out of its list.
    for (const path of ['/plain', '/plain', '/async', '/async']) expect((await server.post(path)).status).toBe(201);
  });

  test('succeeds without an await as a request-scoped route, also if that is bound on the instance', async () => {
    @Controller({ scope: Scope.REQUEST })
    class Scoped {
      constructor() {
        this.bound = this.bound.bind(this);
      }

      @Post('plain')
      async plain(): Promise<unknown> {
        return client.emit('created', {});
      }

      @Post('bound')
      async bound(): Promise<unknown> {
        return client.emit('created', {});
      }
    }
    ({ client } = await microservice(fixture, 'TCP', {}));
    const server = await fixture.server({ controllers: [Scoped] });
    for (const path of ['/plain', '/plain', '/bound', '/bound']) expect((await server.post(path)).status).toBe(201);
  });

  test.each(['plain', 'async'])('sends no reply as a message handler: %s', async (pattern) => {
    ({ client } = await microservice(fixture, 'TCP', { controllers: [Orders] }));
    expect(await lastValueFrom(client.send(pattern, {}).pipe(toArray()))).toEqual([]);
  });
});

test.each([
  ["Nest's intercept", 'http', 0],
  ["Nest's intercept", 'graphql', 0],
  ["Nest's intercept", 'rpc', 1],
  ["Nest's intercept", 'ws', 1],
  ['a wrapper', 'http', 1],
])('%s sees a call over %s without other interceptors %d times', async (who, type, times) => {
  const seen = jest.fn();
  class Consumer {
    async intercept(...args: unknown[]): Promise<unknown> {
      seen();
      return (args[4] as () => unknown)();
    }
  }
  class Transparent extends InlineInterceptor {
    appliesTo = () => true;
    mapValue = (value: unknown) => value;
    mapError = (error: unknown) => error;
  }
  const prototype: { intercept: object } = Consumer.prototype;
  if (who === 'a wrapper') prototype.intercept = new Proxy(prototype.intercept, {});
  const interceptorsConsumer = new Consumer();
  runInterceptorsInline({ interceptorsConsumer } as never);
  expect(await interceptorsConsumer.intercept([new Transparent()], [], {}, {}, async () => 'done', type)).toBe('done');
  expect(seen).toHaveBeenCalledTimes(times);
});
