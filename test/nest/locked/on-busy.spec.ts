import { expect, test } from '@jest/globals';
import { ConflictException, Injectable } from '@nestjs/common';
import { Locked, LockArgumentError, LockTimeoutError, type BusyCall } from 'nestjs-redis-lock';
import { lastValueFrom, of, toArray, type Observable } from 'rxjs';
import { rejection, thrownBy } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { locksOf, NestFixture } from '../support/nest-fixture.js';

const seen: BusyCall[] = [];

@Injectable()
class Stock {
  readonly cached = 41;

  @Locked('stock:<id>', {
    wait: 0,
    onBusy: (busy) => {
      seen.push(busy);
      return (busy.self as Stock).cached;
    },
  })
  async count(id: number, times = 1): Promise<number> {
    return id * times;
  }

  @Locked('stock:<id>', {
    wait: 20,
    onBusy: async ({ error }) => Promise.reject(new ConflictException(error.code)),
  })
  async fails(id: number): Promise<number> {
    return id;
  }

  @Locked('stock:<id>', { wait: 0, onBusy: async () => 'later' })
  async promises(id: number): Promise<string> {
    return String(id);
  }

  @Locked('stock:<id>', { wait: 0, onBusy: ({ args }) => of('cached', args[0]), returns: 'observable' })
  many(id: number): Observable<unknown> {
    return of(id);
  }

  @Locked('stock:<id>', { wait: 0, onBusy: () => 'cached', returns: 'observable' })
  one(id: number): Observable<unknown> {
    return of(id);
  }

  @Locked('stock:<id>', { wait: 0, onBusy: () => undefined, returns: 'observable' })
  none(id: number): Observable<unknown> {
    return of(id);
  }

  @Locked('stock:<id>', {
    wait: 0,
    onBusy: async function* () {
      yield 'cached';
      yield 'as well';
    },
  })
  async *rows(id: number): AsyncGenerator<unknown> {
    yield id;
  }

  @Locked('stock:<id>', { wait: 0, onBusy: () => 'cached' })
  async *row(id: number): AsyncGenerator<unknown> {
    yield id;
  }
}

async function all(items: AsyncIterable<unknown>): Promise<unknown[]> {
  const found: unknown[] = [];
  for await (const item of items) found.push(item);
  return found;
}

describeWithRedis('onBusy', () => {
  const fixture = NestFixture.use();
  const start = async (): Promise<Stock> => (await fixture.module({ providers: [Stock] })).get(Stock);

  test('receives the call and its error, and provides the result', async () => {
    const stock = await start();
    const held = await fixture.lockElsewhere('stock:7');
    expect(await stock.count(7, 2)).toBe(41);
    expect(seen).toEqual([
      { error: expect.objectContaining({ code: 'LOCK_BUSY', key: 'stock:7' }), args: [7, 2], self: stock },
    ]);
    expect(await stock.promises(7)).toBe('later');
    await held.release();
    expect(await stock.count(7)).toBe(7);
    expect(seen).toHaveLength(1);
  });

  test('passes an error that it throws to the caller unchanged', async () => {
    const app = await fixture.module({ providers: [Stock] });
    // Behind a holder in its own process, a short wait times out however late Redis replies.
    await locksOf(app).acquire('stock:7');
    expect(await rejection(app.get(Stock).fails(7))).toMatchObject({ status: 409, message: 'LOCK_TIMEOUT' });
  });

  test('is not called for other errors', async () => {
    seen.length = 0;
    const stock = await start();
    expect(await rejection(stock.count({} as never))).toBeInstanceOf(LockArgumentError);
    expect(seen).toEqual([]);
  });

  test('can replace an Observable or async iterable with another one, a single item or nothing', async () => {
    const stock = await start();
    await fixture.lockElsewhere('stock:7');
    const items = async (source: Observable<unknown>): Promise<unknown[]> => lastValueFrom(source.pipe(toArray()));
    expect(await items(stock.many(7))).toEqual(['cached', 7]);
    expect(await items(stock.one(7))).toEqual(['cached']);
    expect(await items(stock.none(7))).toEqual([]);
    expect(await items(stock.many(8))).toEqual([8]);
    expect(await all(stock.rows(7))).toEqual(['cached', 'as well']);
    expect(await all(stock.row(7))).toEqual(['cached']);
    expect(await all(stock.rows(8))).toEqual([8]);
  });

  test('is rejected when the class is defined if its value is invalid', () => {
    const error = thrownBy(() => {
      class Wrong {
        @Locked('stock', { onBusy: 'ignore' as 'skip' })
        async count(): Promise<undefined> {}
      }
      return Wrong;
    });
    expect((error as Error).message).toMatch(
      /Wrong\.count.*"onBusy" must be 'throw' or 'skip' or a function \(got 'ignore'\)/,
    );
    expect(error).not.toBeInstanceOf(LockTimeoutError);
  });
});
