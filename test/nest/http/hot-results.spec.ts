import { expect, jest, test } from '@jest/globals';
import { Controller, Post } from '@nestjs/common';
import { MessagePattern, type ClientProxy } from '@nestjs/microservices';
import { lastValueFrom, toArray } from 'rxjs';
import { InlineInterceptor, runInterceptorsInline } from '../../../libs/redis-lock/src/nest/http/inline-interceptor.js';
import { describeWithRedis } from '../../support/redis.js';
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
      return client.emit('created', {});
    }
  }

  test.each(PLATFORMS)('succeeds as a route on %s', async (platform) => {
    ({ client } = await microservice(fixture, 'TCP', {}));
    const server = await fixture.server({ platform, controllers: [Orders] });
    expect([await server.post('/plain'), await server.post('/async')]).toMatchObject([
      { status: 201 },
      { status: 201 },
    ]);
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
