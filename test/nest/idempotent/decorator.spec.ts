import { describe, expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import {
  createLockClient,
  currentLock,
  Idempotent,
  LockAnswerNotKeptError,
  LockArgumentError,
  Locked,
  lockKey,
  LockService,
  type IdempotentMethodOptions,
} from 'nestjs-redis-lock';
import { attachLocks, RecordingLockService } from 'nestjs-redis-lock/testing';
import { Observable, of } from 'rxjs';
import { locksOf, NestFixture } from '../support/nest-fixture.js';
import { recordEvents, rejection, thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';

interface Payment {
  id: number;
  amount: number;
}

@Injectable()
class Payments {
  readonly charges: string[] = [];
  fail = false;

  @Idempotent('pay:<payment.id>', { keep: '1h' })
  async pay(payment: Payment): Promise<{ receipt: string }> {
    this.charges.push(currentLock().key);
    if (this.fail) throw new Error('declined');
    return { receipt: `${payment.id} ${payment.amount}` };
  }

  @Idempotent((payment: Payment) => lockKey`pay:${payment.id}`)
  async payByFunction(payment: Payment): Promise<{ receipt: string }> {
    return this.pay(payment);
  }

  @Locked('account:<account>', { wait: '20s' })
  @Idempotent('refund:<id>', { wait: '20s' })
  async refund(account: string, id: number): Promise<string[]> {
    this.charges.push(`refund ${id}`);
    return [currentLock().key, currentLock(`account:${account}`).key];
  }

  @Idempotent('void:<id>', { maxBytes: 10 })
  @Locked('void:<id>')
  async void(id: number): Promise<string> {
    this.charges.push(`void ${id}`);
    return 'much too long';
  }

  @Idempotent('plain:<id>')
  plain(id: number): Promise<number> {
    return id as never;
  }
}

@Injectable()
class CardPayments extends Payments {
  override async pay(payment: Payment): Promise<{ receipt: string }> {
    const { receipt } = await super.pay(payment);
    return { receipt: `card ${receipt}` };
  }
}

describeWithRedis('@Idempotent', () => {
  const fixture = NestFixture.use();
  const payment = { id: 7, amount: 100 };

  async function start(Type: new () => Payments = Payments): Promise<Payments> {
    const app = await fixture.module({ providers: [{ provide: Payments, useClass: Type }] });
    return app.get(Payments);
  }

  test('charges once for concurrent calls on two nodes, and returns the same receipt to all', async () => {
    const [one, other] = [await start(), await start()];
    const calls = [one, other, one, other].map(async (node) => node.pay(payment));
    expect(await Promise.all(calls)).toEqual(calls.map(() => ({ receipt: '7 100' })));
    expect([...one.charges, ...other.charges]).toEqual(['pay:7']);
    expect(await one.pay({ ...payment, id: 8 })).toEqual({ receipt: '8 100' });
    expect(await fixture.redis.pttl(`${fixture.redisKey('pay:7')}:answer`)).toBeLessThanOrEqual(3_600_000);
  });

  test('runs again after a call has failed', async () => {
    const payments = await start();
    payments.fail = true;
    expect(await rejection(payments.pay(payment))).toMatchObject({ message: 'declined' });
    payments.fail = false;
    expect(await payments.pay(payment)).toEqual({ receipt: '7 100' });
    expect(await payments.pay(payment)).toEqual({ receipt: '7 100' });
    expect(payments.charges).toHaveLength(2);
  });

  test('treats a nested method with the same key as part of the call, and shares its result', async () => {
    const payments = await start();
    expect(await payments.payByFunction(payment)).toEqual({ receipt: '7 100' });
    expect(await payments.pay(payment)).toEqual({ receipt: '7 100' });
    expect(payments.charges).toEqual(['pay:7']);
  });

  test('applies to an override, and stores the result of the override', async () => {
    const cards = await start(CardPayments);
    for (let times = 0; times < 2; times++) expect(await cards.pay(payment)).toEqual({ receipt: 'card 7 100' });
    expect(cards.charges).toEqual(['pay:7']);
  });

  test('works above and below @Locked', async () => {
    const payments = await start();
    for (let times = 0; times < 2; times++) expect(await payments.refund('a', 1)).toEqual(['refund:1', 'account:a']);
    expect(await payments.void(1)).toBe('much too long');
    expect(await rejection(payments.void(1))).toBeInstanceOf(LockAnswerNotKeptError);
    expect(payments.charges).toEqual(['refund 1', 'void 1']);
    await expect(fixture.lockedKeys()).resolves.toEqual(
      expect.not.arrayContaining(['refund:1', 'account:a', 'void:1']),
    );
  });

  test('throws and stores nothing if the method returns no promise', async () => {
    const payments = await start();
    const error = await rejection(payments.plain(1));
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(/Payments\.plain.*a plain value/);
    expect(await fixture.redis.exists(`${fixture.redisKey('plain:1')}:answer`)).toBe(0);
  });

  test('shares its result with locks.idempotent for the same key, and acquires the lock only once', async () => {
    const app = await fixture.module({ providers: [Payments] });
    const locks = locksOf(app);
    const acquired = recordEvents(locks, 'acquired');
    await app.get(Payments).pay(payment);
    expect(await locks.idempotent(lockKey`pay:${7}`, () => ({ receipt: 'another' }))).toEqual({ receipt: '7 100' });
    expect(acquired).toEqual([expect.objectContaining({ key: 'pay:7', template: 'pay:<>' })]);
  });
});

describe('@Idempotent when the class is defined', () => {
  const define = (key: string, options?: object): unknown =>
    thrownBy(() => {
      class Bad {
        @Idempotent(key, options as IdempotentMethodOptions)
        async pay(id: number): Promise<number> {
          return id;
        }
      }
      return Bad;
    });

  test.each([
    ['an unknown parameter', 'pay:<order>', undefined, /@Idempotent on Bad\.pay.*no parameter "order"/],
    ['keep', 'pay:<id>', { keep: '1 century' }, /@Idempotent on Bad\.pay.*"keep"/],
    ['keep in seconds', 'pay:<id>', { keep: 3_600 }, /@Idempotent on Bad\.pay.*Write '3600s' or '3600ms'/],
    ['a short keep without its unit', 'pay:<id>', { keep: '500' }, /Write '500s' or '500ms'/],
    ['maxBytes', 'pay:<id>', { maxBytes: -1 }, /@Idempotent on Bad\.pay.*"maxBytes"/],
    ['permits', 'pay:<id>', { permits: 3 }, /@Idempotent on Bad\.pay.*"permits"/],
    ['onBusy', 'pay:<id>', { onBusy: 'skip' }, /@Idempotent on Bad\.pay.*unknown option "onBusy"/],
    ['a signal', 'pay:<id>', { signal: AbortSignal.abort() }, /@Idempotent on Bad\.pay.*"signal"/],
    ['several keys', ['pay:<id>', 'b'] as never, undefined, /@Idempotent on Bad\.pay.*only one key is allowed/],
  ])('rejects an invalid argument: %s', (_, key, options, message) => {
    const error = define(key, options);
    expect(error).toBeInstanceOf(LockArgumentError);
    expect((error as Error).message).toMatch(message);
  });

  test('suggests lastValueFrom if a call turns out to return an Observable', async () => {
    class Hidden {
      @Idempotent('pay')
      pay(): Promise<number> {
        return of(1) as never;
      }
    }
    const locks = new RecordingLockService();
    const error = await rejection(attachLocks(new Hidden(), locks).pay());
    await locks.close();
    expect((error as Error).message).toContain('lastValueFrom');
  });

  test('rejects a static method, and one that returns a stream', () => {
    const stream = thrownBy(() => {
      class Bad {
        // @ts-expect-error -- An Observable is not a promise.
        @Idempotent('pay')
        pay(): Observable<number> {
          return of(1);
        }
      }
      return Bad;
    });
    const generator = thrownBy(() => {
      class Bad {
        // @ts-expect-error -- An async iterable is not a promise.
        @Idempotent('pay')
        async *pay(): AsyncGenerator<number> {
          yield 1;
        }
      }
      return Bad;
    });
    for (const error of [stream, generator]) {
      expect(error).toBeInstanceOf(LockArgumentError);
      expect((error as Error).message).toMatch(/@Idempotent on Bad\.pay.*the method must return a promise/);
    }
    const onTheClass = thrownBy(() => {
      class Bad {
        @Idempotent('pay')
        static async pay(): Promise<void> {}
      }
      return Bad;
    });
    expect((onTheClass as Error).message).toMatch(/static method/);
  });
});

test.each([undefined, { required: true }])(
  '@Idempotent(%j), as written for @nestjs/idempotency, throws an error that points to @IdempotentHandler',
  (key) => {
    const error = thrownBy(() => {
      class Payments {
        @Idempotent(key as never)
        async pay(): Promise<void> {}
      }
      return Payments;
    });
    expect((error as Error).message).toMatch(/it needs a key.*use @IdempotentHandler/);
  },
);

describe('@Idempotent in unit tests', () => {
  test('works with an in-memory client from attachLocks', async () => {
    await using locks = createLockClient({ store: 'memory' });
    const payments = attachLocks(new Payments(), locks);
    for (let times = 0; times < 2; times++)
      expect(await payments.pay({ id: 1, amount: 2 })).toEqual({ receipt: '1 2' });
    expect(payments.charges).toEqual(['pay:1']);
  });

  test('is recorded by RecordingLockService, even if the result is already stored', async () => {
    const locks = new RecordingLockService();
    const payments = attachLocks(new Payments(), locks);
    for (let times = 0; times < 2; times++) await payments.pay({ id: 1, amount: 2 });
    const call = { method: 'idempotent', key: 'pay:1', keys: ['pay:1'], template: 'pay:<>', options: { keep: '1h' } };
    expect(locks.calls).toEqual([call, call]);
    expect(locks).toBeInstanceOf(LockService);
    await locks.close();
  });
});
