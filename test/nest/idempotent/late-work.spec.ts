import { once } from 'node:events';
import { createReadStream } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { finished, pipeline } from 'node:stream/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, jest, test } from '@jest/globals';
import { StreamableFile } from '@nestjs/common';
import compression from 'compression';
import { map, raceWith, Subject, take } from 'rxjs';
import { describeWithRedis } from '../../support/servers/redis.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';
import { oneRoute, piped, type Reply } from './one-route.js';
import { post, raw, retry, retryAfterTimeout, TIMEOUTS, type Step } from './timed-out-route.js';

const NOT_KEPT = { status: 409, json: { error: 'LOCK_ANSWER_NOT_KEPT' }, runs: 1 };

const MIDDLEWARE: Record<string, (response: ServerResponse) => void> = {
  compression: (response) =>
    void compression({ threshold: 0 })(response.req as never, response as never, () => undefined),
  'a logger that restores end(), as express-winston does': (response) => {
    const end = response.end.bind(response);
    Object.assign(response, { end: (body: string) => Object.assign(response, { end }).end(body) });
  },
};

async function* slowRows() {
  for (const row of 'ab') yield await nextTurn(row);
}

/** Nest 12.7 itself destroys a handler's late stream. It doesn't see an interceptor's, which is left to the library. */
const returning = (result: unknown) => ({ after: () => undefined, inner: [piped(map(() => result))] });

describeWithRedis('After a timeout, an idempotent handler', () => {
  const fixture = NestFixture.use();
  const timeOut = TIMEOUTS.interceptor;

  describe.each(PLATFORMS)('on %s', (platform) => {
    test.each<[string, { before?: Step; after?: Step }, object]>([
      ['runs once', {}, NOT_KEPT],
      ['runs again after its own late 504', { after: (reply) => reply.status(504) }, { runs: 2 }],
      ['runs again after sending its own 504', { before: (reply) => reply.status(504).send({}) }, { runs: 2 }],
    ])('%s, if the timeout sets a 504 in its async context', async (_, { before, after }, expected) => {
      const timer = new Subject<Reply>();
      const handler: Step = async (reply) => {
        if (route.runs > 1) return 'again';
        before?.(reply);
        timer.next(reply);
        await once(raw(reply), 'close');
        after?.(reply);
        return { id: 1 };
      };
      const route = oneRoute(handler, [
        piped(
          raceWith(
            timer.pipe(
              take(1),
              map((reply) => reply.status(504) && {}),
            ),
          ),
        ),
      ]);
      const server = await fixture.server({ controllers: [route], platform });
      expect((await post(server)).status).toBe(504);
      expect({ ...(await retry(server)), runs: route.runs }).toMatchObject(expected);
    });

    test.each(['interceptor', 'middleware'] as const)(
      'closes the file that it returns too late for its %s',
      async (by) => {
        const file = createReadStream(import.meta.filename);
        const steps = { platform, timeOut: TIMEOUTS[by], ...returning(new StreamableFile(file)) };
        expect(await retryAfterTimeout(fixture, steps)).toMatchObject(NOT_KEPT);
        expect(file.destroyed).toBe(true);
      },
    );
  });

  test.each<[string, () => Readable, (stream: Readable) => unknown]>([
    ["that isn't a file", () => Readable.from(['import']), () => undefined],
    [
      "whose descriptor is the app's",
      () => createReadStream(import.meta.filename, { autoClose: false }),
      () => undefined,
    ],
    ['whose reader has paused', () => createReadStream(import.meta.filename), (file) => file.pause()],
    ['whose end is awaited', () => createReadStream(import.meta.filename), async (file) => finished(file)],
  ])('leaves a stream open %s', async (_, open, use) => {
    const stream = open();
    use(stream);
    await retryAfterTimeout(fixture, { timeOut, ...returning(new StreamableFile(stream)) });
    expect(await text(stream)).toMatch(/^import/);
  });

  test('ignores the error of a stream that nobody will read', async () => {
    const stream = new PassThrough();
    await retryAfterTimeout(fixture, { timeOut, ...returning(stream) });
    expect(() => stream.emit('error', new Error('gone'))).not.toThrow();
  });

  describe.each(Object.entries(MIDDLEWARE))('behind %s', (_, middleware) => {
    test.each<[string, Step]>([
      ['pipes an iterable', async (reply) => pipeline(slowRows, raw(reply))],
      ['waits for finish', async (reply) => void (await once(Readable.from(slowRows()).pipe(raw(reply)), 'finish'))],
      ['sends its own body', (reply) => void raw(reply).end('a')],
    ])('ends, and a retry gets a 409, if it %s', async (_name, after) => {
      expect(await retryAfterTimeout(fixture, { middleware, timeOut, after })).toMatchObject(NOT_KEPT);
    });
  });

  test.each(['off', 'removeListener'] as const)("doesn't hear of a drain after %s()", async (remove) => {
    const onDrain = jest.fn();
    const after: Step = async (reply) =>
      once(raw(reply).on('drain', onDrain)[remove]('drain', onDrain).end('a'), 'finish');
    await retryAfterTimeout(fixture, { timeOut, after });
    expect(onDrain).not.toHaveBeenCalled();
  });
});
