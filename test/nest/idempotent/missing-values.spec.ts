import { expect, test } from '@jest/globals';
import { Controller, GoneException, Post, type Type } from '@nestjs/common';
import { Idempotent, IdempotentHandler, lockKey, LockService } from 'nestjs-redis-lock';
import { attachLocks } from 'nestjs-redis-lock/testing';
import { rejection } from '../../support/outcomes.js';
import { describeWithRedis } from '../../support/redis.js';
import { NestFixture } from '../support/nest-fixture.js';

type Id = string | null | undefined;

class Orders {
  private readonly runs: unknown[][] = [];

  @Idempotent('required:<id>')
  async required(id: Id): Promise<string> {
    return this.run(id);
  }

  @Idempotent('conditional:<id>', { when: (id: Id) => id !== undefined })
  async conditional(id: Id): Promise<string> {
    return this.run(id);
  }

  @Idempotent('optional:<user>:<1.id?:int>')
  async optional(user: string, dto?: { id: Id }): Promise<string> {
    return this.run(user, dto);
  }

  @Idempotent('both:<id?>', { when: (id: Id) => id !== undefined })
  async both(id: Id): Promise<string> {
    return this.run(id);
  }

  @Idempotent('scoped:<tenant?>:<id>')
  async scoped(tenant: Id, id: string): Promise<string> {
    return this.run(tenant, id);
  }

  @Idempotent('declared:<tenant?>:<id>', { when: (_: Id, id: Id) => id !== undefined })
  async declared(tenant: Id, id: Id): Promise<string> {
    return this.run(tenant, id);
  }

  @Idempotent((key: string) => key)
  async computed(key: string): Promise<string> {
    return this.run(key);
  }

  @Idempotent((id: Id) => lockKey`tagged:${id as string}`)
  async tagged(id: Id): Promise<string> {
    return this.run(id);
  }

  private run(...args: unknown[]): string {
    return `run ${this.runs.push(args)}`;
  }
}

class Reports {
  @Idempotent('report:<region?>')
  async write(region: string = 'eu'): Promise<string> {
    return region;
  }
}

@Controller()
class Payments {
  @Post()
  @IdempotentHandler(({ headers }: { headers: Record<string, string> }) => `pay:${headers['user']}`)
  async pay(): Promise<void> {}
}

function checkoutWith(scope: string): Type {
  @Controller()
  class Checkout {
    @Post()
    @IdempotentHandler(scope)
    async pay(): Promise<void> {}
  }
  return Checkout;
}

describeWithRedis('@Idempotent, when a call lacks a value of the key', () => {
  const fixture = NestFixture.use();
  const start = async (): Promise<Orders> =>
    (await fixture.module({ providers: [Orders], lock: { warnings: 'throw' } })).get(Orders);
  const warnings = (): string[] => fixture.logs.of('warn');
  const warningOf = (method: string): unknown =>
    expect.stringMatching(`^\\[IDEMPOTENT_VALUE_MISSING\\] @Idempotent on Orders.${method}: .* option "when"`);

  test("throws before the work if IDEMPOTENT_VALUE_MISSING is set to 'throw'", async () => {
    const lock = { warnings: { IDEMPOTENT_VALUE_MISSING: 'throw' } } as const;
    const orders = (await fixture.module({ providers: [Orders], lock })).get(Orders);
    const named = { warning: 'IDEMPOTENT_VALUE_MISSING' };
    expect(await rejection(orders.optional('ann'))).toMatchObject(named);
    expect(await rejection(orders.computed('pay:undefined'))).toMatchObject(named);
    expect(await rejection(orders.scoped(undefined, '7'))).toMatchObject(named);
    expect(await orders.declared(undefined, '7')).toBe('run 1');
  });

  test('throws an error that suggests "when", and not "?"', async () => {
    const { message } = (await rejection((await start()).required(undefined))) as Error;
    expect(message).toContain('set the option "when"');
    expect(message).not.toContain('?');
  });

  test('runs each call for which "when" is false, and stores nothing', async () => {
    const orders = await start();
    expect([await orders.conditional(undefined), await orders.conditional(undefined)]).toEqual(['run 1', 'run 2']);
    await fixture.expectNothingLocked();
    expect([await orders.conditional('a'), await orders.conditional('a')]).toEqual(['run 3', 'run 3']);
    expect(await rejection(orders.conditional(null))).toMatchObject({ code: 'LOCK_ARGUMENT' });
    expect(warnings()).toEqual([]);
  });

  test.each([undefined, { id: undefined }, { id: null }, { id: ' ' }])(
    'warns once, and leaves the key unchanged: %j',
    async (dto) => {
      const orders = await start();
      expect(await orders.optional('ann', { id: '5' })).toBe('run 1');
      expect(warnings()).toEqual([]);
      expect(await orders.optional('ann', dto)).toBe('run 2');
      expect(warnings()).toEqual([warningOf('optional')]);
      expect([await orders.optional('ann', dto), await orders.optional('bob', dto)]).toEqual(['run 2', 'run 3']);
      expect(warnings()).toHaveLength(1);
    },
  );

  test('warns of a missing value that "when" lets through', async () => {
    const orders = await start();
    await orders.both(undefined);
    expect(warnings()).toEqual([]);
    await orders.both(null);
    expect(warnings()).toEqual([warningOf('both')]);
  });

  test('warns about a placeholder other than the last only when a stored result is reused, and never with "when"', async () => {
    const orders = await start();
    expect([await orders.scoped(null, 'a'), await orders.scoped(null, 'b')]).toEqual(['run 1', 'run 2']);
    expect([await orders.declared(null, 'a'), await orders.declared(null, 'a')]).toEqual(['run 3', 'run 3']);
    expect(warnings()).toEqual([]);
    expect(await orders.scoped(null, 'a')).toBe('run 1');
    expect(warnings()).toEqual([warningOf('scoped')]);
    expect(warnings()[0]).toMatch(/only a scope.* keep the key.* If it tells operations apart, remove the "\?"/);
  });

  test.each(['pay:undefined', 'undefined:7', 'pay:{undefined}:7', 'pay-undefined', 'undefined'])(
    'warns once about a key function that returns %j, and leaves the key unchanged',
    async (key) => {
      const orders = await start();
      expect([await orders.computed(key), await orders.computed(key)]).toEqual(['run 1', 'run 1']);
      expect(warnings()).toEqual([expect.stringMatching(/^\[IDEMPOTENT_VALUE_MISSING].*Orders.computed: .*lockKey/)]);
    },
  );

  test('does not warn if a value merely contains "undefined", and lockKey rejects a missing value', async () => {
    const orders = await start();
    for (const key of ['post:undefined-behaviour', 'user:undefined@example.com', 'undefinedness'])
      await orders.computed(key);
    expect(await rejection(orders.tagged(undefined))).toMatchObject({ code: 'LOCK_ARGUMENT' });
    expect(warnings()).toEqual([]);
  });

  test('warns once about "undefined" from a handler\'s scope function, but not in the client\'s key', async () => {
    const app = await fixture.server({ controllers: [Payments], lock: { warnings: 'throw' } });
    const pay = async (headers: Record<string, string>): Promise<number> =>
      (await fetch(app.url, { method: 'POST', headers: { 'idempotency-key': 'undefined', ...headers } })).status;
    expect([await pay({ user: 'ann' }), warnings()]).toEqual([201, []]);
    expect([await pay({}), await pay({})]).toEqual([201, 201]);
    expect(warnings()).toEqual([expect.stringMatching(/^\[IDEMPOTENT_VALUE_MISSING].*Payments.pay: .*lockKey/)]);
  });

  test.each([
    ['pay:<user.id?>', 1],
    ['pay:<user.tenant?>:<user.id?>', 1],
    ['pay:<user.id?>:<headers.session?>', 0],
    ['pay:<headers.session>:<query.region?>', 0],
    ['pay', 0],
  ])('serves a guest under the scope %s, with %d warnings', async (scope, count) => {
    const lock = { warnings: { IDEMPOTENT_VALUE_MISSING: 'throw' } } as const;
    const { url } = await fixture.server({ controllers: [checkoutWith(scope)], lock });
    for (const key of ['a', 'b']) {
      const response = await fetch(url, { method: 'POST', headers: { 'idempotency-key': key, session: 's' } });
      expect(response.status).toBe(201);
    }
    const warning = expect.stringMatching(/^\[IDEMPOTENT_VALUE_MISSING].*Checkout.pay: .* no value for its scope/);
    expect(warnings()).toEqual(Array.from({ length: count }, () => warning));
  });

  test('warns about the parameter\'s default, if it has one, instead of suggesting "when"', async () => {
    expect(await (await fixture.module({ providers: [Reports] })).get(Reports).write()).toBe('eu');
    expect(warnings()).toEqual([expect.stringContaining('[DEFAULT_NOT_IN_KEY]')]);
  });

  test('reaches a stubbed service although the scope has no value', async () => {
    const useValue = { idempotent: async () => Promise.reject(new GoneException()) };
    const controllers = [checkoutWith('pay:<user.id?>')];
    const { url } = await fixture.server({ controllers, providers: [{ provide: LockService, useValue }] });
    expect((await fetch(url, { method: 'POST', headers: { 'idempotency-key': 'a' } })).status).toBe(410);
  });

  test('works with a stubbed service', async () => {
    const orders = attachLocks(new Orders(), { idempotent: async () => 'stub' } as never);
    expect(await orders.optional('ann')).toBe('stub');
  });
});
