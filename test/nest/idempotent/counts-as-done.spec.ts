import type { ServerResponse } from 'node:http';
import { describe, expect, test } from '@jest/globals';
import { BadGatewayException, Controller, Post, RequestTimeoutException, Res } from '@nestjs/common';
import { Idempotent, IdempotentHandler, Locked } from 'nestjs-redis-lock';
import {
  connectable,
  defer,
  from,
  lastValueFrom,
  map,
  mergeWith,
  of,
  Subject,
  take,
  type OperatorFunction,
} from 'rxjs';
import { rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';
import { oneRoute, piped, type Reply } from './one-route.js';

const KEY = { 'idempotency-key': 'k' };

/** Times out when it's told to. */
function timeoutAt(trigger: Subject<void>): MethodDecorator {
  const limit: OperatorFunction<unknown, unknown> = (source) =>
    source.pipe(
      mergeWith(
        trigger.pipe(
          map(() => {
            throw new RequestTimeoutException();
          }),
        ),
      ),
      take(1),
    );
  return piped(limit);
}

describeWithRedis('Only work that ran counts as done:', () => {
  const fixture = NestFixture.use();

  test('an Observable that nobody has subscribed to is refused, and the corrected call runs', async () => {
    const locks = fixture.client();
    let shipped = 0;
    const ship = defer(async () => ++shipped);
    expect(String(await rejection(locks.idempotent('ship', async () => ship)))).toContain('lastValueFrom');
    expect(await locks.idempotent('ship', async () => lastValueFrom(ship))).toBe(1);
  });

  test('an event that has been emitted is not sent again', async () => {
    const locks = fixture.client();
    let sent = 0;
    const emit = async (): Promise<unknown> => connectable(of(++sent)).pipe(take(1));
    await Promise.allSettled([locks.idempotent('emit', emit), locks.idempotent('emit', emit)]);
    expect(sent).toBe(1);
  });

  test("the response of an inherited handler's onBusy is not stored", async () => {
    class Base {
      @Post()
      @IdempotentHandler('pay')
      @Locked('wallet', { wait: 0, onBusy: () => 'later' })
      async pay(): Promise<string> {
        return 'paid';
      }
    }
    @Controller()
    class Payments extends Base {}
    const server = await fixture.server({ controllers: [Payments] });
    const elsewhere = await fixture.lockElsewhere('wallet');
    expect((await server.post('/', {}, KEY)).text).toBe('later');
    await elsewhere.release();
    expect((await server.post('/', {}, KEY)).text).toBe('paid');
  });

  describe.each(PLATFORMS)('on %s,', (platform) => {
    async function webhook(work: (reply: Reply, run: number) => unknown, trigger = new Subject<void>()) {
      let runs = 0;
      @Controller()
      class Hooks {
        @Post()
        @timeoutAt(trigger)
        @Idempotent('paid')
        async paid(@Res({ passthrough: true }) reply: Reply): Promise<string> {
          await work(reply, ++runs);
          return `run ${runs}`;
        }
      }
      const server = await fixture.server({ platform, controllers: [Hooks] });
      return async () => server.post('/').then(({ status, text }) => [status, text]);
    }

    test('an @Idempotent route that sets an error status runs again', async () => {
      const deliver = await webhook((reply, run) => void (run === 1 && reply.status(503)));
      expect([await deliver(), await deliver(), await deliver()]).toEqual([
        [503, 'run 1'],
        [201, 'run 2'],
        [201, 'run 2'],
      ]);
    });

    test("an @Idempotent route does not run again because of a timeout's status", async () => {
      const [trigger, started, leave] = [new Subject<void>(), deferred(), deferred()];
      const deliver = await webhook(async () => (started.resolve(), leave.promise), trigger);
      const first = deliver();
      await started.promise;
      trigger.next();
      expect((await first)[0]).toBe(408);
      leave.resolve();
      expect(await deliver()).toEqual([201, 'run 1']);
    });

    const UNKNOWN = { status: 409, json: { error: 'IDEMPOTENCY_OUTCOME_UNKNOWN' } };
    const fail = (): never => {
      throw new BadGatewayException();
    };

    test.each<[string, (slow: Promise<void>, reply: Reply) => unknown, object, number]>([
      ['succeeds, a retry gets a 409', async (slow) => slow, UNKNOWN, 1],
      ['is an Observable, a retry gets a 409', (slow) => from(slow), UNKNOWN, 1],
      ['throws, a retry runs', async (slow) => slow.then(fail), { status: 201, text: 'again' }, 2],
      [
        'sets an error status, a retry runs',
        async (slow, reply) => slow.then(() => void reply.status(502)),
        { status: 201, text: 'again' },
        2,
      ],
    ])('after an inner timeout, if the handler %s', async (_, first, retry, runs) => {
      const [trigger, leave] = [new Subject<void>(), deferred()];
      const Route = oneRoute(
        (reply) => (Route.runs > 1 ? 'again' : first(leave.promise, reply)),
        [],
        [timeoutAt(trigger)],
      );
      const server = await fixture.server({ platform, controllers: [Route] });
      const response = server.post('/', {}, KEY);
      await waitFor(() => Route.runs === 1);
      trigger.next();
      expect((await response).status).toBe(408);
      leave.resolve();
      await waitFor(async () => !(await fixture.isLocked('route:k')));
      expect(await server.post('/', {}, KEY)).toMatchObject(retry);
      expect(Route.runs).toBe(runs);
    });
  });

  test('a replay has its body after middleware has flushed the headers', async () => {
    const Route = oneRoute((reply) => void (reply as unknown as ServerResponse).end('receipt'));
    const flush = (_: unknown, response: ServerResponse, next: () => void): void => (response.flushHeaders(), next());
    const server = await fixture.server({ controllers: [Route], configure: (app) => app.use(flush) });
    expect((await server.post('/', {}, KEY)).text).toBe('receipt');
    await waitFor(async () => !(await fixture.isLocked('route:k')));
    expect([(await server.post('/', {}, KEY)).text, Route.runs]).toEqual(['receipt', 1]);
  });
});
