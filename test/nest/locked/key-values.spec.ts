import { expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { currentLock, Locked, LockArgumentError, LockBusyError, lockKey } from 'nestjs-redis-lock';
import { recordEvents, rejection, thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { locksOf, NestFixture } from '../support/nest-fixture.js';

interface User {
  id: number;
  profile: { id: string; tags: string[] };
}

@Injectable()
class Orders {
  calls = 0;

  @Locked('user:<user.profile.id>')
  async twoLevels(user: User): Promise<string> {
    return this.heldKey(user);
  }

  @Locked('user:<user.idd>')
  async typo(user: User): Promise<string> {
    return this.heldKey(user);
  }

  @Locked('user:<user.profile.tags.0>:<user.profile.tags.1>')
  async intoArrays(user: User): Promise<string> {
    return this.heldKey(user);
  }

  @Locked('user:<user>')
  async wholeObject(user: User): Promise<string> {
    return this.heldKey(user);
  }

  @Locked('value:<value>')
  async value(value: unknown): Promise<string> {
    return this.heldKey(value);
  }

  @Locked('number:<id:int>')
  async integer(id: unknown): Promise<string> {
    return this.heldKey(id);
  }

  @Locked('everybody')
  async forEverybody(user: User): Promise<string> {
    return this.heldKey(user);
  }

  private heldKey(unneeded: unknown): string {
    void unneeded;
    this.calls++;
    return currentLock().key;
  }
}

const user: User = { id: 7, profile: { id: 'p-7', tags: ['a:b', 'c'] } };

describeWithRedis('A placeholder of @Locked', () => {
  const fixture = NestFixture.use();
  const start = async (): Promise<Orders> =>
    (await fixture.module({ providers: [Orders], lock: { wait: 0 } })).get(Orders);

  test('reads a nested property, such as <user.profile.id>', async () => {
    const orders = await start();
    expect(await orders.twoLevels(user)).toBe('user:p-7');
    await fixture.lockElsewhere('user:p-7');
    expect(await rejection(orders.twoLevels(user))).toMatchObject({ code: 'LOCK_BUSY', key: 'user:p-7' });
    expect(await orders.twoLevels({ ...user, profile: { ...user.profile, id: 'p-8' } })).toBe('user:p-8');
  });

  test('throws an error with the placeholder, the method and the value if the property is missing', async () => {
    const app = await fixture.module({ providers: [Orders] });
    const acquired = recordEvents(locksOf(app), 'acquired');
    const error = await rejection(app.get(Orders).typo(user));
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toContain('<user.idd>');
    expect((error as Error).message).toContain('@Locked on Orders.typo');
    expect((error as Error).message).toContain('undefined');
    expect(acquired).toEqual([]);
    expect(app.get(Orders).calls).toBe(0);
  });

  test('throws the same error, and no TypeError, if the parent of the property is missing', async () => {
    const orders = await start();
    for (const nothing of [undefined, null, { id: 1 }]) {
      const error = await rejection(orders.twoLevels(nothing as never));
      expect(error).toBeInstanceOf(LockArgumentError);
      expect((error as Error).message).toMatch(/Orders\.twoLevels.*<user\.profile\.id>.*undefined/);
    }
  });

  test('throws when the class is defined if the parameter does not exist', () => {
    const error = thrownBy(() => {
      class Mistyped {
        @Locked('user:<usr.id>')
        async buy(user: User): Promise<number> {
          return user.id;
        }
      }
      return Mistyped;
    });
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(/@Locked on Mistyped\.buy.*"usr".*\(user\)/);
  });

  test.each([
    { what: 'a string', value: 'x', key: 'value:x' },
    { what: 'zero', value: 0, key: 'value:0' },
    { what: 'a bigint', value: 12345678901234567890n, key: 'value:12345678901234567890' },
    { what: 'a boolean', value: false, key: 'value:false' },
  ])('accepts $what', async ({ value, key }) => {
    expect(await (await start()).value(value)).toBe(key);
  });

  test.each([
    ['an object', {}],
    ['an array', ['x']],
    ['null', null],
    ['undefined', undefined],
    ['NaN', NaN],
    ['Infinity', Infinity],
    ['a Date', new Date(0)],
    ['a symbol', Symbol('x')],
    ['a function', () => 'x'],
    ['an empty string', ''],
    ['white space', ' \t'],
    ['a number that has lost precision', 2 ** 53],
  ])('rejects %s instead of converting it to text', async (_what, value) => {
    const orders = await start();
    const error = await rejection(orders.value(value));
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(
      /Orders\.value.*<value>.*(Use an identifying property|Give it a value|Read and pass it as a bigint)/,
    );
    expect(orders.calls).toBe(0);
  });

  test('accepts only canonical integers with :int', async () => {
    const orders = await start();
    for (const id of [9, '9', 9n]) expect(await orders.integer(id)).toBe('number:9');
    for (const id of ['09', '9.0', '1e1', ' 9', '', 9.5, 2 ** 53, true]) {
      expect(await rejection(orders.integer(id))).toBeInstanceOf(LockArgumentError);
    }
  });

  test('escapes separators, so that different values never produce the same key', async () => {
    const orders = await start();
    const keys = new Set<string>();
    for (const tags of [
      ['a:b', 'c'],
      ['a', 'b:c'],
      ['a%3Ab', 'c'],
      ['a', 'b', 'c'],
    ]) {
      keys.add(await orders.intoArrays({ ...user, profile: { ...user.profile, tags } }));
    }
    expect(keys.size).toBe(4);
    expect(keys).toContain(lockKey`user:${'a:b'}:${'c'}`.text);
  });

  test('may be absent, in which case calls with different entities share one lock', async () => {
    const orders = await start();
    expect(await orders.forEverybody(user)).toBe('everybody');
    await fixture.lockElsewhere('everybody');
    const busy = await Promise.allSettled([user, { ...user, id: 8 }].map(async (each) => orders.forEverybody(each)));
    expect(busy).toEqual(Array(2).fill({ status: 'rejected', reason: expect.objectContaining({ key: 'everybody' }) }));
  });

  test('rejects a whole entity with a remedy, instead of using "[object Object]"', async () => {
    const error = await rejection((await start()).wholeObject(user));
    expect(error).toBeInstanceOf(LockArgumentError);
    expect(error).not.toBeInstanceOf(LockBusyError);
    expect((error as Error).message).toMatch(/<user>.*Use an identifying property/);
  });
});
