import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { describe, expect, test } from '@jest/globals';
import type { Frame } from '../../libs/redis-lock/src/dashboard/frames.js';
import { describeWithRedisServer } from '../support/redis.js';
import { waitFor } from '../support/wait-for.js';
import { isSince } from './support/describe-releases.js';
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

describeWithRedisServer('Nest apps:', () => {
  describeBothWays('one Redis', ({ release, first, second }) => {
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

    // Later releases refuse such a key.
    if (!isSince(release, '78974f5')) {
      test('a response that a release stored under a key with a comma is replayed', async () => {
        const [older, newer] = first.checkout === release ? [first, second] : [second, first];
        for (const version of [older, newer]) {
          const response = await (await startShop(version)).post('/idempotent-envelope', { 'idempotency-key': '1,2' });
          expect([response.status, await response.json()]).toEqual([201, { data: { by: release.name } }]);
        }
      });
    }

    test('a handler that sent its own response neither runs again nor hangs', async () => {
      const request = ['/idempotent-written', { 'idempotency-key': 'k' }] as const;
      const [one, other] = [await startShop(first), await startShop(second)];
      const original = await (await one.post(...request)).text();
      await waitFor(async () => (await one.post(...request)).status === 201);
      const replayed = await other.post(...request);
      // Earlier releases neither store such a body nor read it.
      const withoutBody =
        first.checkout === release ? [201, ''] : [409, '{"statusCode":409,"error":"LOCK_ANSWER_NOT_KEPT"}'];
      const expected = isSince(release, 'abe6745') ? [201, original] : withoutBody;
      expect([replayed.status, await replayed.text()]).toEqual(expected);
    });

    test('a scheduled task runs on one of them', async () => {
      const [one, other] = [await startShop(first), await startShop(second)];
      expect(await (await one.post('/task')).text()).toBe('ran');
      expect(await (await other.post('/task')).text()).toBe('');
    });

    if (!isSince(release, '8f68022')) return;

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
