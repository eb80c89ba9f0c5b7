import { expect, test } from '@jest/globals';
import {
  Controller,
  Get,
  Injectable,
  Param,
  Post,
  RequestTimeoutException,
  UseInterceptors,
  type CallHandler,
  type ExecutionContext,
  type NestInterceptor,
  type PipeTransform,
} from '@nestjs/common';
import { currentLock, LockedHandler } from 'nestjs-redis-lock';
import { NEVER, retry, Subject, type Observable, takeUntil, throwIfEmpty } from 'rxjs';
import { recordEvents } from '../../support/assertions/outcomes.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';
import { NestFixture, PLATFORMS } from '../support/nest-fixture.js';

/** Lets a test control the progress of its requests. */
@Injectable()
class Steps {
  readonly giveUp = new Subject<void>();
  readonly piped = deferred();
  readonly entered = deferred();
  readonly leave = deferred();
  readonly held: boolean[] = [];
  readonly pipeEntered = deferred();
  calls = 0;
}

/** Behaves like a timeout interceptor that the test triggers. */
@Injectable()
class GiveUp implements NestInterceptor {
  constructor(private readonly steps: Steps) {}

  intercept(_: ExecutionContext, next: CallHandler): Observable<unknown> {
    return next.handle().pipe(
      takeUntil(this.steps.giveUp),
      throwIfEmpty(() => new RequestTimeoutException()),
    );
  }
}

/** Calls the handler again when it has failed. */
@Injectable()
class Retry implements NestInterceptor {
  intercept(_: ExecutionContext, next: CallHandler): Observable<unknown> {
    return next.handle().pipe(retry(1));
  }
}

@Injectable()
class SlowPipe implements PipeTransform {
  constructor(private readonly steps: Steps) {}

  async transform(value: unknown): Promise<unknown> {
    this.steps.pipeEntered.resolve();
    await this.steps.piped.promise;
    return value;
  }
}

@Controller()
@UseInterceptors(GiveUp)
class Orders {
  constructor(private readonly steps: Steps) {}

  @Post('pay/:id')
  @LockedHandler('order:<params.id>', { wait: 0 })
  async pay(): Promise<string> {
    return this.work();
  }

  @Post('twice/:id')
  @LockedHandler('customer', { wait: 0 })
  @LockedHandler('order:<params.id>', { wait: 0 })
  async twice(): Promise<string> {
    return this.pay();
  }

  @Post('again/:id')
  @UseInterceptors(Retry) // Runs inside the lock, because Nest calls the lower interceptor first.
  @LockedHandler('order:<params.id>', { wait: 0 })
  async again(): Promise<string> {
    if (this.steps.calls === 0) {
      this.steps.calls++;
      throw new Error('The first time fails');
    }
    return this.work();
  }

  @Post('piped/:id')
  @LockedHandler('order:<params.id>', { wait: 0 })
  async piped(@Param('id', SlowPipe) id: string): Promise<string> {
    return `${id}: ${await this.work()}`;
  }

  @Get('stream/:id')
  @LockedHandler('order:<params.id>', { wait: 0 })
  stream(): Observable<never> {
    this.steps.entered.resolve();
    return NEVER;
  }

  private async work(): Promise<string> {
    this.steps.calls++;
    this.steps.entered.resolve();
    await this.steps.leave.promise;
    this.steps.held.push(currentLock().held);
    return 'paid';
  }
}

describeWithRedis('A locked handler that an outer interceptor stops waiting for', () => {
  const fixture = NestFixture.use();

  for (const platform of PLATFORMS) {
    const start = async () => {
      const server = await fixture.server({
        controllers: [Orders],
        providers: [Steps, GiveUp, Retry, SlowPipe],
        platform,
      });
      const steps = server.app.get(Steps);
      return { server, steps, released: recordEvents(server.locks, 'released') };
    };

    test.each([
      ['pay', ['order:7']],
      ['twice', ['customer', 'order:7']],
      ['again', ['order:7']],
    ])(`holds the lock until it has finished: %s on ${platform}`, async (route, keys) => {
      const { server, steps, released } = await start();
      const response = server.post(`/${route}/7`);
      await steps.entered.promise;
      steps.giveUp.next();
      expect((await response).status).toBe(408);
      expect((await fixture.lockedKeys()).sort()).toEqual(keys);
      expect((await server.post('/pay/7')).status).toBe(429);

      steps.leave.resolve();
      await waitFor(() => released.length === keys.length);
      expect(steps.held).toEqual([true]);
      await fixture.expectNothingLocked();
    });

    test(`releases the lock and never runs if its pipes were still running, on ${platform}`, async () => {
      const { server, steps, released } = await start();
      const response = server.post('/piped/7');
      await steps.pipeEntered.promise;
      steps.giveUp.next();
      expect((await response).status).toBe(408);
      await waitFor(() => released.length === 1);

      steps.piped.resolve();
      steps.leave.resolve();
      // By the time this request completes, the first one has nothing left to do.
      expect((await server.post('/piped/8')).status).toBe(201);
      expect(steps.calls).toBe(1);
      await fixture.expectNothingLocked();
    });

    test(`is unsubscribed from and releases the lock if it returned an Observable, on ${platform}`, async () => {
      const { server, steps, released } = await start();
      const response = server.get('/stream/7');
      await steps.entered.promise;
      steps.giveUp.next();
      expect((await response).status).toBe(408);
      await waitFor(() => released.length === 1);
      await fixture.expectNothingLocked();
    });
  }
});
