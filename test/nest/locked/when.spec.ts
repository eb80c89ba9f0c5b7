import { expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import {
  currentLock,
  Idempotent,
  IdempotentHandler,
  Locked,
  LockArgumentError,
  LockedHandler,
  type LockError,
} from 'nestjs-redis-lock';
import { lastValueFrom, Observable, toArray } from 'rxjs';
import { recordEvents, rejection, thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { locksOf, NestFixture } from '../support/nest-fixture.js';

const cause = new TypeError('order is undefined');

/** The keys that the caller holds. */
function around(): string {
  try {
    return currentLock().keys.join();
  } catch {
    return 'none';
  }
}

@Injectable()
class Orders {
  readonly subscribed: number[] = [];

  @Locked('order:<id>', { when: (id: number) => id > 0, wait: 0, onBusy: () => 'busy' })
  async promise(id: number): Promise<string> {
    if (id === -1) throw cause;
    return around();
  }

  @Locked('order:<id>', { when: (id: number) => id > 0 })
  observable(id: number): Observable<string> {
    return new Observable((subscriber) => {
      this.subscribed.push(id);
      subscriber.next(around());
      subscriber.complete();
    });
  }

  @Locked('order:<id>', { when: (id: number) => id > 0 })
  async *iterable(id: number): AsyncGenerator<string, void, string> {
    const input = yield around();
    yield `${input} ${id}`;
  }

  @Locked(['from:<from>', 'to:<to>'], { when: (from: string, to: string) => from !== to })
  async several(from: string, to: string): Promise<string> {
    return from + to + around();
  }

  // The key isn't built for a call that isn't locked.
  @Locked('order:<order.id>', { when: (order?: { id: number }) => order !== undefined })
  async optional(order?: { id: number }): Promise<string> {
    return around() + String(order?.id);
  }

  @Locked('outer')
  async outer(id: number): Promise<string[]> {
    return Promise.all([this.promise(id), this.promise(id)]);
  }

  @Locked('all', { when: () => true, returns: 'observable' })
  async wrongWith(): Promise<void> {}

  @Locked('all', { when: () => false, returns: 'observable' })
  async wrongWithout(): Promise<void> {}

  @Locked('all', {
    when: () => {
      throw cause;
    },
  })
  async throws(): Promise<void> {}

  @Locked('all', { when: (async () => Promise.reject(cause)) as never })
  async promises(): Promise<void> {}

  @Locked('all', { when: (() => undefined) as never })
  async forgets(): Promise<void> {}
}

describeWithRedis('The option "when" of @Locked', () => {
  const fixture = NestFixture.use();
  const start = async () => {
    const app = await fixture.module({ providers: [Orders] });
    return { orders: app.get(Orders), acquired: recordEvents(locksOf(app), 'acquired') };
  };

  test('locks a call if it returns true, and runs it without a lock if it returns false', async () => {
    const { orders, acquired } = await start();
    await fixture.lockElsewhere('order:7');
    await fixture.lockElsewhere('order:-7');
    expect([await orders.promise(7), await orders.promise(-7), await orders.promise(8)]).toEqual([
      'busy',
      'none',
      'order:8',
    ]);
    expect(await rejection(orders.promise(-1))).toBe(cause);
    expect(acquired.map(({ key }) => key)).toEqual(['order:8']);
  });

  test('is evaluated for each subscription of an Observable, and on the first step of an iterable', async () => {
    const { orders, acquired } = await start();
    const all = async (source: Observable<string>): Promise<string[]> => lastValueFrom(source.pipe(toArray()));
    const [locked, free] = [orders.observable(7), orders.observable(-7)];
    expect(orders.subscribed).toEqual([]);
    expect([await all(locked), await all(free), await all(free)]).toEqual([['order:7'], ['none'], ['none']]);
    expect(orders.subscribed).toEqual([7, -7, -7]);
    free.subscribe().unsubscribe();
    const items = orders.iterable(-7);
    expect([await items.next(), await items.next('input')].map(({ value }) => value)).toEqual(['none', 'input -7']);
    expect(orders.subscribed).toEqual([7, -7, -7]);
    expect((await orders.iterable(7).next()).value).toBe('order:7');
    expect(acquired.map(({ key }) => key)).toEqual(['order:7', 'order:7']);
  });

  test('applies to all keys at once, and builds no key for an unlocked call', async () => {
    const { orders, acquired } = await start();
    expect([await orders.several('a', 'b'), await orders.several('a', 'a')]).toEqual(['abfrom:a,to:b', 'aanone']);
    expect([await orders.optional({ id: 7 }), await orders.optional()]).toEqual(['order:77', 'noneundefined']);
    expect(acquired.map(({ key }) => key)).toEqual(['from:a', 'to:b', 'order:7']);
  });

  test('leaves an unlocked call inside the surrounding lock', async () => {
    const { orders, acquired } = await start();
    expect(await orders.outer(-7)).toEqual(['outer', 'outer']);
    expect(acquired.map(({ key }) => key)).toEqual(['outer']);
  });

  test('fails the call without running it if it throws or returns no boolean', async () => {
    const { orders } = await start();
    const thrown = await rejection(orders.throws());
    expect(thrown).toBeInstanceOf(LockArgumentError);
    expect(thrown).toMatchObject({
      details: '@Locked on Orders.throws: option "when" failed: order is undefined',
      cause,
    });
    const calls = { 'a promise': async () => orders.promises(), undefined: async () => orders.forgets() };
    for (const [gave, call] of Object.entries(calls)) {
      const error = await rejection(call());
      expect(error).toBeInstanceOf(LockArgumentError);
      expect((error as LockError).details).toMatch(
        new RegExp(`"when" must return true or false synchronously \\(got ${gave}\\)`),
      );
    }
  });

  test('does not disable the check of the return kind', async () => {
    const { orders } = await start();
    for (const name of ['wrongWith', 'wrongWithout'] as const) {
      const error = await rejection(lastValueFrom(orders[name]() as unknown as Observable<void>));
      expect((error as Error).message).toMatch(
        /is locked as a method that returns an Observable, but it returned a promise/,
      );
    }
  });

  test.each<[what: string, decorate: () => MethodDecorator | ReturnType<typeof Locked>, expected: RegExp]>([
    ['a non-function', () => Locked('all', { when: true as never }), /option "when" must be a function.*\(got true\)/],
    ['a non-function in @Idempotent', () => Idempotent('all', { when: true as never }) as never, /must be a function/],
    ['@IdempotentHandler', () => IdempotentHandler('all', { when: () => true } as never), /unknown option "when"/],
    ['@LockedHandler', () => LockedHandler('all', { when: () => true } as never), /unknown option "when"/],
  ])('is rejected when the class is defined: %s', (_, decorate, expected) => {
    const error = thrownBy(() => {
      class Wrong {
        async work(): Promise<void> {}
      }
      const descriptor = Object.getOwnPropertyDescriptor(Wrong.prototype, 'work') as never;
      (decorate() as MethodDecorator)(Wrong.prototype, 'work', descriptor);
    });
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(expected);
  });
});
