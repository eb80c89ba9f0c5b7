import { describe, expect, jest, test } from '@jest/globals';
import {
  Controller,
  ForbiddenException,
  Get,
  Query,
  Sse,
  UseGuards,
  type INestApplication,
  type NestInterceptor,
  type Provider,
} from '@nestjs/common';
import { APP_INTERCEPTOR, ApplicationConfig, ExternalContextCreator, type NestContainer } from '@nestjs/core';
import { InterceptorsContextCreator } from '@nestjs/core/interceptors/interceptors-context-creator.js';
import { InterceptorsConsumer } from '@nestjs/core/interceptors/interceptors-consumer.js';
import { LockBusyError, RedisLockModule } from 'nestjs-redis-lock';
import { concat, lastValueFrom, map, of, tap, timer, type Observable } from 'rxjs';
import { InlineInterceptor, runInterceptorsInline } from '../../../libs/redis-lock/src/nest/http/inline-interceptor.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';

// oxlint-disable-next-line typescript/unbound-method
const { intercept: unpatched } = InterceptorsConsumer.prototype;

/** Specs run the source, so the build is a second copy of the library. */
const BUILT_COPY = '../../../libs/redis-lock/dist/esm/nest/http/inline-interceptor.js';

function refuse(): never {
  throw new LockBusyError('secret', 'it is held', undefined);
}

@Controller()
class Routes {
  @Get('plain')
  plain(): string {
    return 'plain';
  }

  @Get('throws')
  throws(): void {
    refuse();
  }

  @Get('rejects')
  async rejects(): Promise<void> {
    refuse();
  }

  @Get('observable')
  async observable(): Promise<Observable<never>> {
    return timer(0).pipe(map(refuse));
  }

  @Get('pipe')
  pipe(@Query('id', { transform: refuse }) id: string): string {
    return id;
  }

  @Get('guard')
  @UseGuards({ canActivate: refuse })
  guard(): void {}

  readonly closed: number[] = [];

  @Get('started')
  async started(@Query('id') id: string): Promise<AsyncGenerator<string>> {
    const chunks = this.chunks(Number(id));
    await chunks.next();
    return chunks;
  }

  private async *chunks(id: number): AsyncGenerator<string> {
    try {
      yield* ['first', 'second'];
    } finally {
      this.closed.push(id);
    }
  }

  @Sse('events')
  events(): Observable<{ data: string }> {
    return concat(of({ data: 'first' }), timer(0).pipe(map(refuse)));
  }

  @Sse('event')
  event(): { data: string } {
    return { data: 'only' };
  }

  @Sse('late')
  async late(): Promise<void> {
    await lastValueFrom(timer(50));
    refuse();
  }

  @Sse('forbidden')
  async forbidden(): Promise<void> {
    await lastValueFrom(timer(50));
    throw new ForbiddenException();
  }
}

class OfAnotherCopy extends InlineInterceptor implements NestInterceptor {
  intercept = (): never => {
    throw new Error('Nest has called it as a link of a chain.');
  };
  appliesTo = (): boolean => true;
  mapValue = (value: unknown): string => `${String(value)}, mapped`;
  mapError = (error: unknown): unknown => error;
}

describeWithRedis("The module's interceptor", () => {
  const fixture = NestFixture.use();

  describe.each(PLATFORMS)('on %s', (platform) => {
    test.each([
      [[], []],
      [['outer'], ['outer LockHttpException']],
      [['inner'], ['inner LockBusyError']],
      [
        ['outer', 'inner'],
        ['inner LockBusyError', 'outer LockHttpException'],
      ],
    ])('keeps its place among the interceptors %j', async (places, expected) => {
      const seen: string[] = [];
      const watcher = (place: string): NestInterceptor => ({
        intercept: (_, next) =>
          next.handle().pipe(tap({ error: (error: Error) => seen.push(`${place} ${error.constructor.name}`) })),
      });
      const providers: Provider[] = places.includes('outer')
        ? [{ provide: APP_INTERCEPTOR, useValue: watcher('outer') }]
        : [];
      const configure = (app: INestApplication): void => {
        if (places.includes('inner')) app.useGlobalInterceptors(watcher('inner'));
      };
      const imports = [RedisLockModule.forRoot({ name: 'second', store: 'memory' })];
      const server = await fixture.server({ platform, controllers: [Routes], imports, providers, configure });
      // A route's first request takes the interceptor out of its list, so each is requested twice.
      for (const path of ['/throws', '/rejects', '/observable', '/pipe'].flatMap((each) => [each, each])) {
        expect([path, (await server.get(path)).status, seen.splice(0)]).toEqual([path, 429, expected]);
      }
      expect([(await server.get('/guard')).status, seen]).toEqual([500, []]);
      expect((await server.get('/events')).text).toMatch(/data: first[^]*data: System busy, please try later/);
    });

    test("sends an event stream's plain result as an event, and an error before the stream as a status", async () => {
      const server = await fixture.server({ platform, controllers: [Routes] });
      // The first request changes the route's list of interceptors.
      for (let round = 0; round < 2; round++) {
        expect(await server.get('/event')).toMatchObject({ status: 200, text: expect.stringContaining('data: only') });
        expect(await server.get('/late')).toMatchObject({ status: 429, json: { error: 'LOCK_BUSY' } });
        expect((await server.get('/forbidden')).status).toBe(403);
      }
    });

    test('builds no chain for a route that has no other interceptor', async () => {
      const server = await fixture.server({ platform, controllers: [Routes] });
      const chains = jest.spyOn(InterceptorsConsumer.prototype, 'createContext');
      fixture.closeLater(() => chains.mockRestore());
      expect((await server.get('/plain')).text).toBe('plain');
      expect((await server.get('/rejects')).status).toBe(429);
      expect(chains).not.toHaveBeenCalled();
    });

    test('lets Nest close a started generator that it never reads', async () => {
      const server = await fixture.server({ platform, controllers: [Routes] });
      for (const id of [1, 2, 3]) await fetch(`${await server.app.getUrl()}/started?id=${id}`, { method: 'HEAD' });
      await waitFor(() => server.app.get(Routes).closed.length === 3);
      expect(server.app.get(Routes).closed).toEqual([1, 2, 3]);
    });

    test('gives the router an empty list if a route has no other interceptor, and still maps its errors', async () => {
      const server = await fixture.server({ platform, controllers: [Routes] });
      const intercept = jest.spyOn(InterceptorsConsumer.prototype, 'intercept');
      fixture.closeLater(() => intercept.mockRestore());
      const responses = await Promise.all([1, 2, 3].map(async () => server.get('/rejects')));
      expect(responses.map(({ status }) => status)).toEqual([429, 429, 429]);
      expect(intercept.mock.lastCall?.[0]).toEqual([]);
      expect(server.app.get(ApplicationConfig).getGlobalInterceptors()).toHaveLength(1);
    });
  });

  test('starts only the lazy query that Nest awaits', async () => {
    const started: string[] = [];
    const query = (name: string) => ({
      // oxlint-disable-next-line unicorn/no-thenable -- like a query builder, which starts when it's awaited
      then: (resolve: (value: string) => void) => resolve((started.push(name), name)),
    });
    const configure = (app: INestApplication) =>
      void app.useGlobalInterceptors({ intercept: () => of(query('first'), query('last')) });
    const server = await fixture.server({ controllers: [Routes], configure });
    expect([(await server.get('/plain')).text, started]).toEqual(['last', ['last']]);
  });

  test('runs inline beside the interceptor of another copy of the library', async () => {
    const providers = [{ provide: APP_INTERCEPTOR, useValue: new OfAnotherCopy() }];
    const server = await fixture.server({ controllers: [Routes], providers });
    expect((await server.get('/plain')).text).toBe('plain, mapped');
  });

  test('keeps mapping the errors of a served route after another copy of the library has patched Nest', async () => {
    const server = await fixture.server({ controllers: [Routes] });
    expect((await server.get('/rejects')).status).toBe(429);
    const consumer: { intercept: unknown } = InterceptorsConsumer.prototype;
    const { intercept } = consumer;
    fixture.closeLater(() => (consumer.intercept = intercept));
    const copy = (await import(BUILT_COPY)) as { runInterceptorsInline: typeof runInterceptorsInline };
    copy.runInterceptorsInline(server.app.get(ExternalContextCreator));
    expect(consumer.intercept).not.toBe(intercept);
    expect((await server.get('/rejects')).status).toBe(429);
  });

  test("maps the errors of another package's handler, even if a wrapper copies its list", async () => {
    const server = await fixture.server({});
    const consumer: { intercept: unknown } = InterceptorsConsumer.prototype;
    const intercept = consumer.intercept as (...args: unknown[]) => unknown;
    fixture.closeLater(() => (consumer.intercept = intercept));
    consumer.intercept = (list: unknown[], ...rest: unknown[]) => intercept.call(consumer, [...list], ...rest);
    const unset = [undefined, undefined, undefined, undefined, undefined] as const;
    const handle = server.app.get(ExternalContextCreator).create({}, refuse, 'refuse', ...unset, 'graphql');
    await expect(handle()).rejects.toMatchObject({ extensions: { code: 'LOCK_BUSY' } });
  });

  test("runs an interceptor that a wrapper adds to a transport's list", async () => {
    const { app } = await fixture.server({});
    const container = Reflect.get(app, 'container') as NestContainer;
    const list = new InterceptorsContextCreator(container, app.get(ApplicationConfig)).create({}, refuse, '');
    list.push({ intercept: () => of('intercepted') });
    const result = await new InterceptorsConsumer().intercept(list, [], {}, refuse, async () => 'plain', 'rpc');
    expect([list.length, await lastValueFrom(result as Observable<string>)]).toEqual([1, 'intercepted']);
  });

  test('gives the same responses if Nest calls it as an ordinary interceptor', async () => {
    const server = await fixture.server({ controllers: [Routes] });
    const consumer: { intercept: unknown } = InterceptorsConsumer.prototype;
    const { intercept } = consumer;
    fixture.closeLater(() => (consumer.intercept = intercept));
    consumer.intercept = unpatched;
    expect(server.app.get(ApplicationConfig).getGlobalInterceptors()).toHaveLength(1);
    expect((await server.get('/plain')).text).toBe('plain');
    expect((await server.get('/rejects')).status).toBe(429);
  });
});

test.each<[string, boolean, unknown]>([
  ['has the expected signature', true, unpatched],
  ['is wrapped by a tracer', true, (...args: unknown[]) => args],
  ['is gone', false, undefined],
  ['has other parameters', false, (call: unknown) => call],
])("Nest's intercept method %s (patched: %s)", (_, isPatched, intercept) => {
  const prototype = { intercept };
  runInterceptorsInline({ interceptorsConsumer: Object.create(prototype) } as unknown as ExternalContextCreator);
  expect(prototype.intercept !== intercept).toBe(isPatched);
});
