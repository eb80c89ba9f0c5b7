import { expect, test } from '@jest/globals';
import { Controller, Post, type Type } from '@nestjs/common';
import { Idempotent, IdempotentHandler, lockKey } from 'nestjs-redis-lock';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, type ServerSetup } from '../support/nest-fixture.js';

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
  const start = async (): Promise<Orders> => (await fixture.module({ providers: [Orders] })).get(Orders);
  const warnings = (): string[] => fixture.logs.of('warn');
  const REFUSED = { warning: 'IDEMPOTENT_VALUE_MISSING' };

  test('throws an error that suggests "when", and not "?"', async () => {
    const message = String(await rejection((await start()).required(undefined)));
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

  test.each([null, ' '])('refuses a call whose only value is %j, before its work', async (id) => {
    const orders = await start();
    const error = await rejection(orders.both(id));
    expect(error).toMatchObject(REFUSED);
    expect(String(error)).toMatch(/Orders.both: .* option "when"/);
    expect([await orders.both(undefined), await orders.both('a')]).toEqual(['run 1', 'run 2']);
  });

  test('accepts a call that has any one value, and warns once if it lacks the last', async () => {
    const orders = await start();
    expect([await orders.optional('ann'), await orders.optional('ann')]).toEqual(['run 1', 'run 1']);
    expect([await orders.scoped(null, 'a'), await orders.scoped(null, 'a')]).toEqual(['run 2', 'run 2']);
    expect(warnings()).toEqual([expect.stringMatching(/^\[IDEMPOTENT_VALUE_MISSING].*Orders.optional: /)]);
  });

  test("refuses a call that lacks the last value if the code is set to 'throw'", async () => {
    const lock = { warnings: { IDEMPOTENT_VALUE_MISSING: 'throw' } } as const;
    const orders = (await fixture.module({ providers: [Orders], lock })).get(Orders);
    expect(await rejection(orders.optional('ann'))).toMatchObject(REFUSED);
  });

  test.each(['pay:undefined', 'undefined:7', 'pay:{undefined}:7', 'pay-undefined', 'undefined', 'pay:[object Object]'])(
    'refuses each call whose key function returns %j',
    async (key) => {
      const orders = await start();
      for (let times = 0; times < 2; times++) expect(await rejection(orders.computed(key))).toMatchObject(REFUSED);
    },
  );

  test('finds the stored results under their keys once the code is turned off', async () => {
    await fixture.client({ warnings: { IDEMPOTENT_VALUE_MISSING: 'off' } }).idempotent('pay:undefined', () => 'stored');
    const lock = { warnings: { IDEMPOTENT_VALUE_MISSING: 'off' } } as const;
    const orders = (await fixture.module({ providers: [Orders], lock })).get(Orders);
    expect(await orders.computed('pay:undefined')).toBe('stored');
  });

  test.each([
    'ann:undefined',
    'ann:null',
    'ann-null',
    'ann:pay-undefined',
    'ann:anon-null',
    'ann:pay_undefined-7',
    'ann:orders/null:7',
    'ann:NaN:7',
    'ann:"9b2c":undefined',
    'ann:"9b2c":null',
    'ann:"9b2c":null:7',
    'ann:[object Object]',
    'ann:[object Promise]:7',
  ])('refuses %j in locks.idempotent too', async (key) => {
    let runs = 0;
    const error = await rejection(fixture.client().idempotent(key, () => ++runs));
    expect(error).toMatchObject({ warning: 'IDEMPOTENT_VALUE_MISSING', message: expect.not.stringContaining('ann') });
    expect(runs).toBe(0);
  });

  test('accepts a value that merely contains "undefined", and lockKey rejects a missing value', async () => {
    const orders = await start();
    for (const key of [
      'post:undefined-behaviour',
      'user:undefined@example.com',
      'undefinedness',
      'annulled',
      'job:null-check',
      'job:not-null-check',
      'migration:email-not-null',
      'report:{"until":null}',
    ])
      await orders.computed(key);
    await orders.tagged('null');
    expect(await rejection(orders.tagged(undefined))).toMatchObject({ code: 'LOCK_ARGUMENT' });
    expect(warnings()).toEqual([]);
  });

  test('says that a key function must return one key', async () => {
    const error = await rejection((await start()).computed(['a', 'b'] as never));
    expect(error).toMatchObject({ code: 'LOCK_ARGUMENT', message: expect.stringContaining('Only one key') });
  });

  test('refuses "undefined" from a handler\'s scope function, but not in the client\'s key', async () => {
    const app = await fixture.server({ controllers: [Payments] });
    const pay = async (headers: Record<string, string>): Promise<number> =>
      (await fetch(app.url, { method: 'POST', headers: { 'idempotency-key': 'undefined', ...headers } })).status;
    expect([await pay({ user: 'ann' }), warnings()]).toEqual([201, []]);
    expect([await pay({}), await pay({})]).toEqual([500, 500]);
    expect(warnings()).toEqual([expect.stringMatching(/^\[IDEMPOTENT_VALUE_MISSING].*Payments.pay: /)]);
  });

  test.each([
    ['pay:<user.id?>', 1],
    ['pay:<user.tenant?>:<user.id?>', 1],
    ['pay:<user.id?>:<headers.session?>', 0],
    ['pay:<headers.session>:<query.region?>', 0],
    ['pay', 0],
  ])('under the scope %s, finds %d faults with a guest', async (scope, count) => {
    const { url } = await fixture.server({ controllers: [checkoutWith(scope)] });
    for (const key of ['a', 'b']) {
      const response = await fetch(url, { method: 'POST', headers: { 'idempotency-key': key, session: 's' } });
      expect(response.status).toBe(count ? 500 : 201);
    }
    const warning = expect.stringMatching(/^\[IDEMPOTENT_VALUE_MISSING].*Checkout.pay: .* no value for its scope/);
    expect(warnings()).toEqual(Array.from({ length: count }, () => warning));
  });

  test('refuses a user under a constant scope, and keeps the responses once that code is off', async () => {
    const signIn = (request: object, _: unknown, next: () => void): void => {
      Object.assign(request, { user: { id: 7 } });
      next();
    };
    const pay = async (setup: ServerSetup): Promise<unknown[]> => {
      const server = await fixture.server({ controllers: [checkoutWith('shop:pay')], ...setup });
      const { status, headers } = await server.post('/', {}, { 'idempotency-key': 'a' });
      return [status, headers.has('idempotency-replayed')];
    };
    const configure: ServerSetup['configure'] = (app) => app.use(signIn);
    expect(await pay({})).toEqual([201, false]);
    expect(await pay({ configure })).toEqual([500, false]);
    expect(warnings()).toEqual([expect.stringMatching(/^\[SCOPE_WITHOUT_USER].*"shop:pay:<user.id>"/)]);
    expect(await pay({ configure, lock: { warnings: { SCOPE_WITHOUT_USER: 'off' } } })).toEqual([201, true]);
  });
});
