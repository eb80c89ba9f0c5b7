import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { describe, expect, test } from '@jest/globals';
import type { Frame } from '../../libs/redis-lock/src/dashboard/frames.js';
import { describeWithRedisServer } from '../support/servers/redis.js';
import { waitFor } from '../support/time/wait-for.js';
import { startShop, type Shop } from './support/shop.js';
import { describeBothWays } from './support/versions.js';

/** Watches a dashboard until it shows a task that has run. */
async function finishedTask({ url }: Shop): Promise<object> {
  const { body } = await fetch(`${url}/locks?stream`, { signal: AbortSignal.timeout(30_000) });
  const input = Readable.from(body!);
  try {
    for await (const line of createInterface({ input })) {
      const { tasks }: Frame = JSON.parse(line.slice('data: '.length) || '{}');
      const task = tasks?.find(({ runs }) => runs[0]?.ms !== undefined);
      if (task) return task;
    }
    throw new Error('The dashboard showed no run');
  } finally {
    input.on('error', () => {}).destroy();
  }
}

async function send(shop: Shop, key: string): Promise<unknown[]> {
  const response = await shop.post('/idempotent-slow', { 'idempotency-key': key });
  return [response.status, await response.json()];
}

describeWithRedisServer('Nest apps:', () => {
  describeBothWays('one Redis', ({ first, second, queued }) => {
    describe.each(['/', '/namespaced/'])('at %s', (base) => {
      test.each(['locked', 'locked-handler'])('%s takes the same lock', async (route) => {
        const [one, other] = [await startShop(first), await startShop(second)];
        expect((await one.post(`${base}${route}/7`)).status).toBe(201);
        expect((await other.post(`${base}${route}/7`)).status).toBe(429);
        expect((await other.post(`${base}${route}/8`)).status).toBe(201);
      });

      test.each(['idempotent', 'idempotent-handler', 'idempotent-scope'])('%s replays the response', async (route) => {
        const request = [`${base}${route}/7`, { 'idempotency-key': 'a:{1}' }] as const;
        const original = await (await startShop(first)).post(...request);
        const replayed = await (await startShop(second)).post(...request);
        expect([replayed.status, await replayed.json()]).toEqual([201, { id: '7', by: first.checkout.name }]);
        expect(replayed.headers.get('location')).toBe(original.headers.get('location'));
      });

      test('fenced rejects an older token', async () => {
        const [one, other] = [await startShop(first), await startShop(second)];
        expect((await one.post(`${base}fenced/7`, second.library.fencingHeaders(20))).status).toBe(201);
        expect((await other.post(`${base}fenced/7`, first.library.fencingHeaders(19))).status).toBe(409);
      });
    });

    test.each(['k', '"k"'])('a response under the key %s is replayed without being wrapped twice', async (key) => {
      for (const version of [first, second]) {
        const response = await (await startShop(version)).post('/idempotent-envelope', { 'idempotency-key': key });
        expect([response.status, await response.json()]).toEqual([201, { data: { by: first.checkout.name } }]);
      }
    });

    describe.each([
      ['"k"', '"k"'],
      ['"k"', 'k'],
      ['k', '"k"'],
      ['"k", "k"', '"k"'],
    ])('a request with the key %s, and its retry with %s,', (key, retryKey) => {
      test('run once, one after the other', async () => {
        const [one, other] = [await startShop(first), await startShop(second)];
        for (const shop of [one, other]) shop.slow.finish();
        const original = [201, { by: first.checkout.name }];
        expect([await send(one, key), await send(other, retryKey)]).toEqual([original, original]);
        expect([one.slow.runs, other.slow.runs]).toEqual([1, 0]);
      });

      test('run once if the retry arrives during the work', async () => {
        const [one, other] = [await startShop(first), await startShop(second)];
        const request = send(one, key);
        await waitFor(() => one.slow.runs);
        const retry = send(other, retryKey);
        await queued('slow:k');
        for (const shop of [one, other]) shop.slow.finish();
        const original = [201, { by: first.checkout.name }];
        expect([await request, await retry]).toEqual([original, original]);
        expect([one.slow.runs, other.slow.runs]).toEqual([1, 0]);
      });
    });

    test('requests with quoted keys that reach both versions at once run once', async () => {
      const shops = [await startShop(first), await startShop(second)];
      for (const shop of shops) shop.slow.finish();
      for (let round = 1; round <= 20; round++) {
        const [response, ...others] = await Promise.all([...shops, ...shops].map((shop) => send(shop, `"k${round}"`)));
        expect(response).toEqual([201, { by: expect.any(String) }]);
        expect(others).toEqual([response, response, response]);
        expect(shops[0]!.slow.runs + shops[1]!.slow.runs).toBe(round);
      }
    });

    test('a handler that sent its own response neither runs again nor hangs', async () => {
      const request = ['/idempotent-written', { 'idempotency-key': 'k' }] as const;
      const [one, other] = [await startShop(first), await startShop(second)];
      const original = await (await one.post(...request)).text();
      await waitFor(async () => (await one.post(...request)).status === 201);
      const replayed = await other.post(...request);
      expect([replayed.status, await replayed.text()]).toEqual([201, original]);
    });

    test('a scheduled task runs on one of them', async () => {
      const [one, other] = [await startShop(first), await startShop(second)];
      expect(await (await one.post('/task')).text()).toBe('ran');
      expect(await (await other.post('/task')).text()).toBe('');
    });

    const task = {
      key: 'scheduler:report',
      runs: [{ at: expect.any(Number), host: expect.any(String), pid: process.pid, failed: false }],
    };

    test('the dashboard receives the activity of a running process', async () => {
      const [watcher, worker] = [await startShop(second), await startShop(first)];
      await worker.post('/task');
      expect(await finishedTask(watcher)).toMatchObject(task);
    });

    test('the dashboard shows the task history of a process that has stopped', async () => {
      const worker = await startShop(first);
      await worker.post('/task');
      await worker.close();
      expect(await finishedTask(await startShop(second))).toMatchObject(task);
    });
  });
});
