import { expect, test } from '@jest/globals';
import { Controller, Scope } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { Test } from '@nestjs/testing';
import { classesIn } from './discovery.js';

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
  const classes = [...classesIn(app.get(ModulesContainer))];
  expect(classes).toEqual(expect.arrayContaining([Routes, Plain, PerRequest, Transient, Value, Made]));
  expect(classes).not.toContain(make);
});

test("skips a provider whose instance can't be read, as after its failure on Nest 11.0", async () => {
  const app = await Test.createTestingModule({ providers: [Plain, Value] }).compile();
  const modules = app.get(ModulesContainer);
  const failed = [...modules.values()].map(({ providers }) => providers.get(Value)).find(Boolean);
  Object.defineProperty(failed, 'instance', { get: (): unknown => failed?.instance });
  expect([Plain, Value].filter((type) => classesIn(modules).has(type))).toEqual([Plain]);
});
