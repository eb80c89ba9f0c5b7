// With TEST_INSTRUMENTED set, each application gets the `instrument` of `nest new`, which testing modules would ignore.
import { beforeAll, expect } from '@jest/globals';
import { NestContainer } from '@nestjs/core';
import { Injector } from '@nestjs/core/injector/injector.js';
import { createObserveModule } from '@nestjs/observe';
import { Test } from '@nestjs/testing';
import { types } from 'node:util';

const instrument = createObserveModule().ObserveInstrument!;

const instantiateClass = Reflect.get(Injector.prototype, 'instantiateClass');
Injector.prototype.instantiateClass = async function (...args) {
  return Reflect.apply(instantiateClass, Object.assign(this, instrument), args) as never;
};
// For `useValue`.
Object.defineProperty(NestContainer.prototype, 'contextOptions', {
  get(this: Record<string, object>) {
    return { ...this['_contextOptions'], instrument };
  },
});

beforeAll(async () => {
  // Not imported above, so that a spec can mock modules first.
  const { LockService, RedisLockModule } = await import('nestjs-redis-lock');
  const imports = [RedisLockModule.forRoot({ store: 'memory', http: false })];
  const app = await Test.createTestingModule({ imports }).compile();
  await app.close();
  expect(types.isProxy(app.get(LockService))).toBe(true);
});
