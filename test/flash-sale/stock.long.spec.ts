import { beforeAll, expect, jest, test } from '@jest/globals';
import { StockService } from '../../apps/flash-sale/src/stock/stock.service.js';
import type { TestResponse, TestApp } from '../../apps/flash-sale/test/test-app.js';
import { describeWithMariadb } from '../support/servers/redis.js';
import { deferred } from '../support/time/wait-for.js';
import { useNodes } from './support/use-nodes.js';

/** Larger than any fencing token issued before the year 2200. */
const newerToken = 8e15;

describeWithMariadb('POST /stock/:productId/deduct', () => {
  const { node } = useNodes(2);
  let app: TestApp;
  beforeAll(() => void (app = node(0)));

  const product = (id: number): string => `${app.prefix}:product:${id}`;

  /** Retries after a 429 or a 503, which a busy machine can cause. */
  async function deduct(at: TestApp): Promise<TestResponse> {
    const response = await at.post('/stock/1/deduct', { quantity: 1 });
    return [429, 503].includes(response.status) ? deduct(at) : response;
  }

  test('accepts 30 of 50 concurrent deductions on two nodes from a stock of 30, and never goes below zero', async () => {
    await app.redis.set(product(1), 30);
    const responses = await Promise.all(Array.from({ length: 50 }, (_, i) => deduct(node(i % 2))));
    const left = responses.flatMap(({ status, body }) => (status === 200 ? [Number(body.stock)] : []));
    expect(left.sort((a, b) => a - b)).toEqual(Array.from({ length: 30 }, (_, stock) => stock));
    const refused = responses.flatMap(({ status, message }) => (status === 200 ? [] : [[status, message]]));
    expect(refused).toEqual(Array.from({ length: 20 }, () => [400, 'Insufficient stock']));
    expect(await app.redis.get(product(1))).toBe('0');
  });

  /** Starts a deduction, and pauses it between its read and its write. Returns a function that lets it finish. */
  async function pauseDeduction(at: TestApp, id: number, quantity: number): Promise<() => Promise<number>> {
    const service = at.app.get<StockService, { save(key: string, stock: number): Promise<void> }>(StockService);
    const [read, resumed] = [deferred(), deferred()];
    const spy = jest.spyOn(service, 'save').mockImplementation(async (key, stock) => {
      spy.mockRestore();
      read.resolve();
      await resumed.promise;
      await service.save(key, stock);
    });
    const response = at.post(`/stock/${id}/deduct`, { quantity });
    await read.promise;
    return async () => {
      resumed.resolve();
      return (await response).status;
    };
  }

  test("rejects a former holder's write once the next holder has read the stock", async () => {
    await app.redis.set(product(6), 10);
    const finishFormer = await pauseDeduction(node(0), 6, 8);
    await app.redis.del(`${app.prefix}:lock:{stock:6}`);
    const finishNext = await pauseDeduction(node(1), 6, 7);
    const former = [await finishFormer(), await app.redis.get(product(6))];
    const next = [await finishNext(), await app.redis.get(product(6))];
    expect({ former, next }).toEqual({ former: [409, '10'], next: [200, '3'] });
  });

  test('treats an unknown product as out of stock', async () => {
    expect(await app.post('/stock/2/deduct', { quantity: 1 })).toMatchObject({
      status: 400,
      message: 'Insufficient stock',
    });
    expect(await app.redis.exists(product(2))).toBe(0);
  });

  test('raises the fence, and writes nothing with a stale token', async () => {
    const id = 4;
    const fence = `${app.prefix}:{product:${id}}:fence`;
    const status = async (): Promise<number> => (await app.post(`/stock/${id}/deduct`, { quantity: 1 })).status;
    await app.redis.mset(product(id), 30, fence, 1);
    expect(await status()).toBe(200);
    expect(Number(await app.redis.getset(fence, newerToken))).toBeGreaterThan(1);
    expect(await status()).toBe(409);
    await app.redis.set(fence, 'no token');
    expect(await status()).toBe(503);
    expect(await app.redis.get(product(id))).toBe('29');
  });

  test.each([{}, { quantity: 0 }, { quantity: -1 }, { quantity: 1.5 }, { quantity: '1' }, { quantity: 1, price: 0 }])(
    'responds with 400 for %j',
    async (body) => {
      expect(await app.post('/stock/1/deduct', body)).toMatchObject({ status: 400, body: { error: 'Bad Request' } });
    },
  );

  test.each(['ten', 'NaN', 'Infinity', '2.5', '1,000', '1e30'])('sells nothing from a stock of %s', async (stock) => {
    await app.redis.set(product(5), stock);
    const message = expect.stringContaining('not a whole number');
    expect(await app.post('/stock/5/deduct', { quantity: 1 })).toMatchObject({ status: 409, message });
    expect(await app.redis.get(product(5))).toBe(stock);
  });
});
