import { AsyncResource } from 'node:async_hooks';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { RequestTimeoutException, UseGuards } from '@nestjs/common';
import type { ExceptionFilter, ExecutionContext, HttpException } from '@nestjs/common';
import { Subject, takeUntil, tap } from 'rxjs';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import type { NestFixture, Platform } from '../support/nest-fixture.js';
import type { TestResponse, TestServer } from '../support/test-server.js';
import { oneRoute, piped, type Reply } from './one-route.js';

export type Step = (reply: Reply) => unknown;

/** Responds in the handler's place. `abort` makes an interceptor throw a 408. */
export type Timeout = (response: ServerResponse, abort: () => void) => unknown;

export const TIMEOUTS = {
  interceptor: async (response, abort) => {
    abort();
    await once(response, 'close');
  },
  middleware: async (response) => once(response.writeHead(503).end(), 'close'),
} satisfies Record<string, Timeout>;

/** Calls back outside the handler's async context, as a connection pool may. */
export const withoutContext = AsyncResource.bind((callback: () => unknown) => callback());

export const raw = (reply: Reply): ServerResponse => reply.raw ?? (reply as unknown as ServerResponse);

/** Ends a response that has begun, as Nest does before 12.7. Later versions destroy it. */
export const ENDING_FILTER: ExceptionFilter = {
  catch(error: HttpException, host) {
    const reply = host.switchToHttp().getResponse<Reply>();
    if (raw(reply).headersSent) raw(reply).end();
    else reply.status(error.getStatus()).send(error.getResponse());
  },
};

export const post = async (server: TestServer): Promise<TestResponse> =>
  server.post('/', {}, { 'idempotency-key': 'k' });

/** Repeats the request until the first one has released its lock. */
export async function retry(server: TestServer): Promise<TestResponse> {
  return waitFor(async () => {
    const response = await post(server);
    return response.text.includes('IN_FLIGHT') ? undefined : response;
  });
}

/** What happens to the first request, in this order. `before` and `after` are the handler. */
interface FirstRequest {
  platform?: Platform;
  middleware?: (response: ServerResponse) => void;
  before?: Step | undefined;
  timeOut: Timeout;
  filter?: ExceptionFilter;
  after: Step;
  /** Interceptors between the lock and the handler. */
  inner?: MethodDecorator[];
}

/** Lets a request time out. Returns what its retry gets, and how often the handler has run. */
export async function retryAfterTimeout(fixture: NestFixture, steps: FirstRequest) {
  const { platform = 'express', middleware, before, timeOut, filter, after, inner } = steps;
  const [started, timedOut, timer] = [deferred<ServerResponse>(), deferred(), new Subject<void>()];
  const canActivate = (context: ExecutionContext): boolean => {
    if (route.runs === 0) middleware?.(raw(context.switchToHttp().getResponse<Reply>()));
    return true;
  };
  const throw408 = (): never => {
    throw new RequestTimeoutException();
  };
  const handler: Step = async (reply) => {
    if (route.runs > 1) return 'again';
    before?.(reply);
    started.resolve(raw(reply));
    await timedOut.promise;
    return after(reply);
  };
  const route = oneRoute(handler, [UseGuards({ canActivate }), piped(takeUntil(timer.pipe(tap(throw408))))], inner);
  const server = await fixture.server({
    controllers: [route],
    platform,
    configure: (app) => filter && app.useGlobalFilters(filter),
  });
  const first = Promise.allSettled([post(server)]);
  await timeOut(await started.promise, () => timer.next());
  timedOut.resolve();
  await first;
  const { status, json, headers } = await retry(server);
  return {
    status,
    type: headers.get('content-type'),
    json,
    location: headers.get('location') ?? undefined,
    runs: route.runs,
  };
}
