import { describe, expect, test } from '@jest/globals';
import { Controller, Post } from '@nestjs/common';
import { Mutation, ResolveField } from '@nestjs/graphql';
import { MessagePattern } from '@nestjs/microservices';
import { Test } from '@nestjs/testing';
import { SubscribeMessage } from '@nestjs/websockets';
import { CronLocked, FencedHandler, Idempotent, IdempotentHandler, Locked, LockedHandler } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture } from '../support/nest-fixture.js';

/** Each decorator, with the key that another node holds to keep the method from running. */
const DECORATORS: Record<string, [decorator: unknown, key: string]> = {
  '@Locked': [Locked('pay', { wait: 0 }), 'pay'],
  '@Idempotent': [Idempotent('pay', { wait: 0 }), 'pay'],
  '@CronLocked': [CronLocked('pay', { minHold: 0 }), 'scheduler:pay'],
  '@LockedHandler': [LockedHandler('pay', { wait: 0 }), 'pay'],
  '@IdempotentHandler': [IdempotentHandler('pay'), 'pay:k'],
  '@FencedHandler': [FencedHandler('pay'), 'pay'],
};

/** @param onOverride undefined for a subclass without an override. */
function subclass(onBase: unknown[], onOverride?: unknown[], callsSuper = false) {
  const ran: string[] = [];
  class Base {
    async pay() {
      ran.push('base');
    }
  }
  @Controller()
  class Child extends Base {
    override async pay() {
      ran.push('override');
      if (callsSuper) await super.pay();
    }
  }
  decorate(Base.prototype, onBase);
  if (onOverride) decorate(Child.prototype, onOverride);
  else Reflect.deleteProperty(Child.prototype, 'pay');
  return { controllers: [Child], ran };
}

function decorate(prototype: object, decorators: unknown[]) {
  const descriptor = Object.getOwnPropertyDescriptor(prototype, 'pay');
  Object.defineProperty(
    prototype,
    'pay',
    Reflect.decorate(decorators as MethodDecorator[], prototype, 'pay', descriptor),
  );
}

describeWithRedis('In a subclass', () => {
  const fixture = NestFixture.use();

  describe.each(Object.entries(DECORATORS))('%s', (name, [decorator, key]) => {
    test.each([
      { what: 'inherited', own: undefined, runs: ['base'] },
      { what: 'overridden with it', own: [decorator], runs: ['override'] },
      { what: 'overridden with it, calling super', own: [decorator], runs: ['override', 'base'] },
      ...(name.endsWith('Handler')
        ? []
        : [
            { what: 'overridden without it', own: [], runs: ['override'] },
            { what: 'overridden without it, calling super', own: [], runs: ['override', 'base'] },
          ]),
    ])('$what: the decorator applies', async ({ own, runs }) => {
      const { controllers, ran } = subclass([Post(), decorator], own && [Post(), ...own], runs.length === 2);
      const server = await fixture.server({ controllers });
      expect(fixture.logs.of('warn')).toEqual([]);
      const line = expect.stringContaining(`Child.pay: ${name} `);
      const isListed = name !== '@FencedHandler';
      expect(fixture.logs.of('debug')).toEqual(isListed ? [line] : []);

      const pay = async (token: string) => {
        await server.post('/', {}, { 'idempotency-key': 'k', 'x-fencing-token': token });
        return ran.splice(0);
      };
      const elsewhere = await fixture.lockElsewhere(key);
      await fixture.client().fence(key, 2);
      expect(await pay('1')).toEqual([]);
      await elsewhere.release();
      expect(await pay('3')).toEqual(runs);
    });
  });

  test.each(['@LockedHandler', '@IdempotentHandler', '@FencedHandler'])(
    'an override without %s fails the startup',
    async (name) => {
      const { controllers } = subclass([Post(), DECORATORS[name]?.[0]], [Post()]);
      await expect(fixture.module({ controllers })).rejects.toThrow(`${name} on Base.pay does nothing for Child.pay`);
    },
  );

  test.each<[string, number, unknown[]]>([
    ['a message handler', 1, [MessagePattern('pay')]],
    ["a gateway's handler", 1, [SubscribeMessage('pay')]],
    ['a mutation', 1, [Mutation(() => String)]],
    ["a field's resolver", 1, [ResolveField(() => String)]],
    ['a route with another interceptor of ours', 1, [Post(), FencedHandler('pay')]],
    ['a route with @Locked instead', 0, [Post(), Locked('pay')]],
    ['no handler', 0, []],
  ])('an override of a @LockedHandler that is %s gets %i warnings', async (_, count, own) => {
    await fixture.module({
      controllers: subclass([Post(), LockedHandler('pay')], own).controllers,
      lock: { warnings: { HANDLER_NOT_INTERCEPTED: 'warn' } },
    });
    expect(fixture.logs.of('warn')).toHaveLength(count);
  });

  test('a getter that overrides a handler is not run', async () => {
    const { controllers, ran } = subclass([Post(), FencedHandler('pay')]);
    Object.defineProperty(controllers[0]?.prototype, 'pay', { get: () => ran.push('getter') });
    await fixture.module({ controllers });
    expect(ran).toEqual([]);
  });
});

test.each(['@LockedHandler', '@IdempotentHandler', '@FencedHandler'])(
  "Without the module, Nest's error names %s",
  async (name) => {
    const { controllers } = subclass([Post(), DECORATORS[name]?.[0]]);
    await expect(Test.createTestingModule({ controllers }).compile()).rejects.toThrow(`${name} on Base.pay`);
  },
);
