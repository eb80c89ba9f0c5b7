import { setImmediate } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { Locked } from 'nestjs-redis-lock';
import { rejection } from '../../support/outcomes.js';
import { describeWithRedis } from '../../support/redis.js';
import { NestFixture } from '../support/nest-fixture.js';

type Method = (...args: unknown[]) => Promise<void>;

const orders: number[] = [];

/** Passes a session as the last argument, and commits it later. */
const Transactional: MethodDecorator = (_target, _name, descriptor: PropertyDescriptor) => {
  const method = descriptor.value as Method;
  descriptor.value = async function (this: unknown, ...args: unknown[]) {
    const session: number[] = [];
    await method.apply(this, [...args, session]);
    await setImmediate();
    orders.push(...session);
  };
};

@Injectable()
class Shop {
  @Locked('order:<userId>')
  @Transactional
  async buy(userId: number, session?: number[]): Promise<void> {
    if (!orders.includes(userId)) session?.push(userId);
  }
}

const Masked: MethodDecorator = (_target, _name, descriptor: PropertyDescriptor) => {
  const method = descriptor.value as Method;
  descriptor.value = async function (this: unknown, ...args: unknown[]) {
    structuredClone(args);
    return method.apply(this, args);
  };
};

@Injectable()
class Resolver {
  @Locked('pay:<args.orderId>')
  @Masked
  async pay(args: { orderId: number }): Promise<number> {
    return args.orderId;
  }
}

describeWithRedis('Names above a home-made decorator', () => {
  const fixture = NestFixture.use();

  test('lock until the commit if it appends its session', async () => {
    const shop = (await fixture.module({ providers: [Shop] })).get(Shop);
    await Promise.all([shop.buy(7), shop.buy(7), shop.buy(9)]);
    expect(orders.toSorted((one, other) => one - other)).toEqual([7, 9]);
  });

  test('log a warning at startup if they read its ...args, even if warnings throw', async () => {
    const resolver = (await fixture.module({ providers: [Resolver], lock: { warnings: 'throw' } })).get(Resolver);
    expect(fixture.logs.of('warn')).toEqual([expect.stringMatching(/^\[PARAMETER_HIDDEN\] .*"pay:<args.orderId>"/)]);
    expect(await rejection(resolver.pay({ orderId: 7 }))).toMatchObject({
      message: expect.stringContaining('<0.orderId>'),
    });
  });
});
