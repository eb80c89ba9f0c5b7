import { setImmediate } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { currentLock, Locked } from 'nestjs-redis-lock';
import { describeWithRedis } from '../../support/servers/redis.js';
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

describeWithRedis('Names above a home-made decorator', () => {
  const fixture = NestFixture.use();

  test('lock until the commit if it appends its session', async () => {
    const shop = (await fixture.module({ providers: [Shop] })).get(Shop);
    await Promise.all([shop.buy(7), shop.buy(7), shop.buy(9)]);
    expect(orders.toSorted((one, other) => one - other)).toEqual([7, 9]);
  });

  test('are refused if they read its ...args, with a position that works', async () => {
    const resolverWith = (key: string) => {
      class Resolver {
        @Locked(key)
        @Masked
        async pay(args: { orderId: number }): Promise<string> {
          return `${args.orderId} under ${currentLock().key}`;
        }
      }
      return Resolver;
    };
    expect(() => resolverWith('pay:<args.orderId?>')).toThrow('as <0.orderId?>');
    const type = resolverWith('pay:<0.orderId?>');
    expect(await (await fixture.module({ providers: [type] })).get(type).pay({ orderId: 7 })).toBe('7 under pay:7');
  });
});
