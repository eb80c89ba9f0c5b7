import { expect, test } from '@jest/globals';
import { Controller, Module, Scope } from '@nestjs/common';
import { LazyModuleLoader, ModulesContainer } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { markDecorated } from './decorated-classes.js';
import { providersIn } from './discovery.js';

class Plain {}
class PerRequest {}
class Transient {}
class Value {}
class Made {}
@Controller()
class Routes {}

function make(): Made {
  return new Made();
}

test('finds the class of a controller and of each kind of provider', async () => {
  const app = await Test.createTestingModule({
    controllers: [Routes],
    providers: [
      Plain,
      { provide: 'request', useClass: PerRequest, scope: Scope.REQUEST },
      { provide: 'transient', useClass: Transient, scope: Scope.TRANSIENT },
      { provide: 'value', useValue: new Value() },
      { provide: 'factory', useFactory: make },
    ],
  }).compile();
  const classes = [...providersIn(app.get(ModulesContainer)).all.keys()];
  expect(classes).toEqual(expect.arrayContaining([Routes, Plain, PerRequest, Transient, Value, Made]));
  expect(classes).not.toContain(make);
});

test("skips a provider whose instance can't be read, as after its failure on Nest 11.0", async () => {
  const app = await Test.createTestingModule({ providers: [Plain, Value] }).compile();
  const modules = app.get(ModulesContainer);
  const failed = [...modules.values()].map(({ providers }) => providers.get(Value)).find(Boolean);
  Object.defineProperty(failed, 'instance', { get: (): unknown => failed?.instance });
  expect([Plain, Value].filter((type) => providersIn(modules).all.has(type))).toEqual([Plain]);
});

test('lists a marked class and its subclasses as decorated, each with all of its providers', async () => {
  class Base {}
  class Derived extends Base {}
  const providers = [Plain, Derived, { provide: 'second', useClass: Derived }];
  const app = await Test.createTestingModule({ providers }).compile();
  expect(providersIn(app.get(ModulesContainer)).decorated.size).toBe(0);
  markDecorated(Base.prototype);
  const { decorated } = providersIn(app.get(ModulesContainer));
  expect([...decorated].map(([type, each]) => [type, each.map(({ token }) => token)])).toEqual([
    [Derived, [Derived, 'second']],
  ]);
});

test('looks again after a module has been loaded lazily, and after its factory has run', async () => {
  const [hasBegun, made] = [Promise.withResolvers<void>(), Promise.withResolvers<Made>()];
  const useFactory = (): Promise<Made> => (hasBegun.resolve(), made.promise);
  @Module({ providers: [Value, { provide: 'factory', useFactory }] })
  class Lazy {}
  const app = await Test.createTestingModule({ providers: [Plain] }).compile();
  const modules = app.get(ModulesContainer);
  const known = (): unknown[] => [Plain, Value, Made].filter((type) => providersIn(modules).all.has(type));
  expect(providersIn(modules)).toBe(providersIn(modules));
  const loaded = app.get(LazyModuleLoader).load(() => Lazy);
  await hasBegun.promise;
  expect(known()).toEqual([Plain, Value]);
  made.resolve(new Made());
  await loaded;
  expect(known()).toEqual([Plain, Value, Made]);
});

test('sees the class of an instance that another library has put in place', async () => {
  const app = await Test.createTestingModule({ providers: [Plain] }).compile();
  const modules = app.get(ModulesContainer);
  for (const wrapper of providersIn(modules).all.get(Plain) ?? []) wrapper.instance = new Made();
  expect([Plain, Made].filter((type) => providersIn(modules).all.has(type))).toEqual([Made]);
});

test('sees a provider that has replaced another under the same token', async () => {
  const app = await Test.createTestingModule({ providers: [Plain] }).compile();
  const modules = app.get(ModulesContainer);
  providersIn(modules).all.get(Plain)?.[0]?.host?.addProvider({ provide: Plain, useValue: new Made() });
  expect([Plain, Made].filter((type) => providersIn(modules).all.has(type))).toEqual([Made]);
});
