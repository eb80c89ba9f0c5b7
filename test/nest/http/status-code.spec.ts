import { describe, expect, test } from '@jest/globals';
import { Catch, Controller, Get, UseGuards, type ArgumentsHost, type Type } from '@nestjs/common';
import { APP_FILTER, BaseExceptionFilter } from '@nestjs/core';
import {
  FencedError,
  LockAbortedError,
  LockAnswerNotKeptError,
  LockArgumentError,
  LockBusyError,
  LockError,
  LockHttpException,
  LockLostError,
  LockShutdownError,
  LockTimeoutError,
  LockUnavailableError,
} from 'nestjs-redis-lock';
import { installStatusCode } from '../../../libs/redis-lock/src/compat/status-code.js';
import { describeWithRedis } from '../../support/redis.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';

const KEY = 'secret:7';

function refuse(): never {
  throw new LockBusyError(KEY, 'it is held', undefined);
}

@Controller()
class Routes {
  @Get('handler')
  handler(): void {
    refuse();
  }

  @Get('guard')
  @UseGuards({ canActivate: refuse })
  guard(): void {}
}

@Catch()
class Inherited extends BaseExceptionFilter {
  protected send(host: ArgumentsHost, statusCode: number, message: string): void {
    this.httpAdapterHost?.httpAdapter.reply(host.switchToHttp().getResponse(), { statusCode, message }, statusCode);
  }
}

@Catch(LockError)
class Delegates extends Inherited {}

@Catch(LockError)
class ReadsStatusCode extends Inherited {
  override catch(error: LockError, host: ArgumentsHost): void {
    this.send(host, error.statusCode, error.code);
  }
}

@Catch()
class CatchesAll extends ReadsStatusCode {}

describe('statusCode', () => {
  test.each([
    [429, new LockBusyError(KEY, 'it is held', undefined)],
    [429, new LockTimeoutError(KEY, 1, undefined, 1)],
    [499, new LockAbortedError(KEY, 'gone')],
    [503, new LockShutdownError(KEY)],
    [503, new LockUnavailableError(KEY, 'no answer')],
    [500, new LockLostError(KEY, 'taken', 1)],
    [409, new FencedError(KEY, 1, 2)],
    [409, new LockAnswerNotKeptError(KEY, 'tooLarge')],
    [400, new LockArgumentError('invalid', KEY, { fromRequest: 'params.id' })],
  ])('is %i, like httpStatus, and is left out of copies (%#)', (status, error) => {
    expect(error).toMatchObject({ statusCode: status, httpStatus: status, expose: false });
    expect(Object.keys(error)).not.toContain('statusCode');
  });

  test('a subclass may define either name', () => {
    class WithStatusCode extends LockError {
      readonly code = 'LOCK_BUSY';
      readonly statusCode = 423;
    }
    class WithHttpStatus extends LockError {
      readonly code = 'LOCK_BUSY';
      readonly httpStatus = 423;
    }
    for (const error of [new WithStatusCode('busy', KEY), new WithHttpStatus('busy', KEY)]) {
      expect([error.statusCode, new LockHttpException(error).getStatus()]).toEqual([423, 423]);
    }
  });

  test('can be assigned', () => {
    expect(Object.assign(new LockShutdownError(KEY), { statusCode: 502 }).statusCode).toBe(502);
  });
});

describeWithRedis('statusCode over HTTP', () => {
  const fixture = NestFixture.use();
  const busy = { statusCode: 429, message: 'LOCK_BUSY' };
  const unexpected = { statusCode: 500, message: 'Internal server error' };

  describe.each(PLATFORMS)('with %s', (platform) => {
    test.each<[string, Type | undefined, object]>([
      ['is visible to a filter for lock errors', ReadsStatusCode, busy],
      ['is visible to a catch-all filter', CatchesAll, busy],
      ["is hidden from Nest's own filter", undefined, unexpected],
      ["is hidden from a catch-all subclass of Nest's filter", Inherited, unexpected],
      ["is hidden from a subclass of Nest's filter that catches lock errors", Delegates, unexpected],
    ])('%s', async (_, useClass, body) => {
      // The rule of Nest 11, which is laxer than that of the installed version.
      const filter: { isHttpError: unknown } = BaseExceptionFilter.prototype;
      const { isHttpError } = filter;
      fixture.closeLater(() => (filter.isHttpError = isHttpError));
      filter.isHttpError = (error?: Partial<LockError>) => error?.statusCode && error.message;
      installStatusCode();
      const server = await fixture.server({
        platform,
        lock: { http: false },
        controllers: [Routes],
        providers: useClass ? [{ provide: APP_FILTER, useClass }] : [],
        configure: (app) => app.use('/middleware', refuse),
      });
      for (const path of ['/handler', '/guard', '/middleware']) {
        expect([path, (await server.get(path)).json]).toEqual([path, body]);
      }
    });
  });
});
