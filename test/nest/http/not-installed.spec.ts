import { expect, jest, test } from '@jest/globals';
import { Controller, Get, type DynamicModule } from '@nestjs/common';
import { InterceptorsConsumer } from '@nestjs/core/interceptors/interceptors-consumer.js';
import { RouterExecutionContext } from '@nestjs/core/router/router-execution-context.js';
import { Test } from '@nestjs/testing';
import { LockBusyError, RedisLockModule } from 'nestjs-redis-lock';

// Nest stays patched once an app has needed it, so the test that does comes last.
const consumer: { intercept: unknown } = InterceptorsConsumer.prototype;
const unpatched = consumer.intercept;
const store = 'memory';

@Controller()
class Routes {
  @Get()
  busy(): void {
    throw new LockBusyError('secret', 'it is held', undefined);
  }
}

/** Starts an app, and sends it one request. */
async function observe(imports: DynamicModule[]): Promise<object> {
  const routes = jest.spyOn(RouterExecutionContext.prototype, 'create');
  const chains = jest.spyOn(InterceptorsConsumer.prototype, 'createContext');
  const module = await Test.createTestingModule({ imports, controllers: [Routes] }).compile();
  const app = module.createNestApplication({ logger: false });
  try {
    await app.listen(0, '127.0.0.1');
    const { status } = await fetch(await app.getUrl());
    const isPatched = consumer.intercept !== unpatched;
    return { status, isPatched, routes: routes.mock.calls.length, chains: chains.mock.calls.length };
  } finally {
    jest.restoreAllMocks();
    await app.close();
  }
}

const named = (): DynamicModule => RedisLockModule.forRoot({ store, name: 'second' });

test.each<[string, () => DynamicModule[]]>([
  ['to forRoot', () => [RedisLockModule.forRoot({ store, http: false })]],
  ['as text', () => [RedisLockModule.forRoot({ store, http: 'false' as never })]],
  ['to forRootAsync', () => [RedisLockModule.forRootAsync({ useFactory: async () => ({ store, http: false }) })]],
  ['beside a named instance', () => [named(), RedisLockModule.forRoot({ store, http: false })]],
  ["to a module that isn't global", () => [named(), RedisLockModule.forRoot({ store, http: false, isGlobal: false })]],
])('http: false, given %s, installs neither the interceptor nor its patch', async (_, imports) => {
  expect(await observe(imports())).toEqual({ status: 500, isPatched: false, routes: 1, chains: 0 });
});

test('a named instance alone installs the interceptor and its patch, and adds no route', async () => {
  expect(await observe([named()])).toEqual({ status: 429, isPatched: true, routes: 1, chains: 0 });
});
