import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { finished, pipeline } from 'node:stream/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, jest, test } from '@jest/globals';
import { Catch, RequestTimeoutException } from '@nestjs/common';
import compression from 'compression';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';
import { ENDING_FILTER, raw, retryAfterTimeout, TIMEOUTS, type Step, type Timeout } from './timed-out-route.js';

const NOT_KEPT = { status: 409, json: { error: 'LOCK_ANSWER_NOT_KEPT' }, runs: 1 };

const begin: Step = (reply) => raw(reply).setHeader('Content-Type', 'text/csv').write('1');

const endIfOpen =
  (rest: string): Step =>
  (reply) => {
    if (!raw(reply).writableEnded) raw(reply).end(rest);
  };

const compress = (response: ServerResponse): void =>
  void compression({ threshold: 0 })(response.req as never, response as never, () => undefined);

@Catch(RequestTimeoutException)
class IgnoreTimeout {
  catch(): void {}
}

async function* rowsAround(pause: Promise<unknown>) {
  yield '2';
  await pause;
  yield '3';
}

describeWithRedis('An idempotent handler whose response a timeout cuts off', () => {
  const fixture = NestFixture.use();
  const timeOut = TIMEOUTS.interceptor;

  describe.each([
    ['on express', { platform: 'express' }],
    ['on fastify', { platform: 'fastify' }],
    ['behind compression', { middleware: compress }],
  ] as const)('%s', (_, setup) => {
    test.each<[string, Step]>([
      ['stops writing', () => undefined],
      ['ends without the rest', (reply) => void raw(reply).end()],
      ['returns before it ends', (reply) => process.nextTick(() => raw(reply).end())],
      ['sends the rest', async (reply) => new Promise<void>((resolve) => raw(reply).end('2', resolve))],
      ['waits for finish', async (reply) => void (await once(raw(reply).end('2'), 'finish'))],
      ['awaits finished()', async (reply) => finished(raw(reply).end('2'))],
    ])('runs once, and a retry gets a 409, if it then %s', async (_name, after) => {
      expect(await retryAfterTimeout(fixture, { ...setup, before: begin, timeOut, after })).toMatchObject(NOT_KEPT);
    });

    test.each<[string, (response: ServerResponse) => Promise<unknown>]>([
      ['waiting for finish', async (response) => once(response, 'finish')],
      ['waiting for drain', async (response) => once(response, 'drain')],
      ['piping an iterable', async (response) => pipeline(rowsAround(once(response, 'close')), response)],
    ])('runs once, and a retry gets a 409, if it was %s', async (_name, work) => {
      let working: Promise<unknown>;
      const before: Step = (reply) => {
        begin(reply);
        working = work(raw(reply));
      };
      const after: Step = async () => void (await working);
      expect(await retryAfterTimeout(fixture, { ...setup, before, timeOut, after })).toMatchObject(NOT_KEPT);
    });
  });

  test.each(PLATFORMS)('runs once, and a retry gets a 409, if a filter ends the response on %s', async (platform) => {
    const after: Step = (reply) => void raw(reply).end('2');
    expect(
      await retryAfterTimeout(fixture, { platform, before: begin, timeOut, filter: ENDING_FILTER, after }),
    ).toMatchObject(NOT_KEPT);
  });

  test.each(['finish', 'close', 'drain'])('hears of %s once, even after a second destroy()', async (event) => {
    const listener = jest.fn();
    const before: Step = (reply) => raw(reply).on(event, listener).write('1');
    const destroyAgain: Timeout = async (response, abort) => {
      await timeOut(response, abort);
      response.destroy();
    };
    await retryAfterTimeout(fixture, { before, timeOut: destroyAgain, after: async () => nextTurn() });
    expect(listener).toHaveBeenCalledTimes(1);
  });

  test('replays a body that had reached its Content-Length', async () => {
    const before: Step = (reply) => raw(reply).setHeader('Content-Length', 1).write('1');
    const after: Step = (reply) => void raw(reply).end();
    expect(await retryAfterTimeout(fixture, { before, timeOut, after })).toMatchObject({ json: 1, runs: 1 });
  });

  test('replays its whole body if the response was destroyed before it began', async () => {
    const destroy: Timeout = (response, abort) => {
      abort();
      response.destroy();
    };
    const after = endIfOpen('1');
    const retried = await retryAfterTimeout(fixture, { timeOut: destroy, filter: new IgnoreTimeout(), after });
    expect(retried).toMatchObject({ json: 1, runs: 1 });
  });

  test('runs again if it fails because it destroys the response itself', async () => {
    const leaveOpen: Timeout = (_, abort) => abort();
    const after: Step = async (reply) => finished(raw(reply).destroy());
    const retried = await retryAfterTimeout(fixture, {
      before: begin,
      timeOut: leaveOpen,
      filter: new IgnoreTimeout(),
      after,
    });
    expect(retried).toMatchObject({ runs: 2 });
  });

  test('replays its whole body if middleware only drops the connection', async () => {
    const drop: Timeout = (response) => response.destroy();
    const after = endIfOpen('2');
    const retried = await retryAfterTimeout(fixture, { before: begin, timeOut: drop, after });
    expect(retried).toMatchObject({ json: 12, runs: 1 });
  });
});
