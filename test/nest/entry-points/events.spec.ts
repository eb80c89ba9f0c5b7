import { expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { currentLock, LockBusyError, Locked, LockedHandler } from 'nestjs-redis-lock';
import { NestFixture } from '../support/nest-fixture.js';
import { describeWithRedis } from '../../support/servers/redis.js';

interface OrderPaid {
  id: number;
}

@Injectable()
class Listeners {
  readonly seen: string[] = [];

  @Locked('order:<event.id>', { wait: 0 })
  @OnEvent('above')
  async above(event: OrderPaid): Promise<void> {
    this.seen.push(`${event.id} under ${currentLock().key}`);
  }

  @OnEvent('below')
  @Locked('order:<event.id>', { wait: 0 })
  async below(event: OrderPaid): Promise<void> {
    this.seen.push(`${event.id} under ${currentLock().key}`);
  }

  @OnEvent('throwing', { suppressErrors: false })
  @Locked('order:<event.id>', { wait: 0 })
  async throwing(event: OrderPaid): Promise<void> {
    this.seen.push(`${event.id} under ${currentLock().key}`);
  }

  @OnEvent('skipping')
  @Locked('order:<event.id>', { wait: 0, onBusy: 'skip' })
  async skipping(event: OrderPaid): Promise<void> {
    this.seen.push(`${event.id} under ${currentLock().key}`);
  }
}

const EVENTS = ['above', 'below', 'throwing', 'skipping'];

describeWithRedis('A locked @OnEvent listener', () => {
  const fixture = NestFixture.use();

  const start = async (ours: 'first' | 'last' = 'first') => {
    const events = EventEmitterModule.forRoot();
    const imports = ours === 'first' ? [fixture.lockModule(), events] : [events, fixture.lockModule()];
    const app = await fixture.compile({ imports, providers: [Listeners] });
    const emitter = app.get(EventEmitter2);
    return {
      emit: async (event: string, id: number): Promise<unknown> => emitter.emitAsync(event, { id }),
      seen: app.get(Listeners).seen,
    };
  };

  test.each(['first', 'last'] as const)(
    'runs under the lock in either decorator order when our module is imported %s',
    async (ours) => {
      const { emit, seen } = await start(ours);
      for (const event of EVENTS) await emit(event, 7);
      expect(seen).toEqual(EVENTS.map(() => '7 under order:7'));
      await fixture.expectNothingLocked();
    },
  );

  test.each(['above', 'below'])('logs a busy lock instead of throwing, with @Locked %s @OnEvent', async (event) => {
    const { emit, seen } = await start();
    await fixture.lockElsewhere('order:7');
    await emit(event, 7);
    expect(seen).toEqual([]);
    expect(fixture.logs.lines.filter(({ level }) => level === 'error')).toMatchObject([
      {
        message: expect.stringContaining('The lock is busy'),
        stack: expect.stringContaining('Lock "order:7" is busy'),
      },
    ]);
    await emit(event, 8);
    expect(seen).toEqual(['8 under order:8']);
  });

  test('throws LockBusyError to the emitter with suppressErrors: false', async () => {
    const { emit } = await start();
    await fixture.lockElsewhere('order:7');
    await expect(emit('throwing', 7)).rejects.toBeInstanceOf(LockBusyError);
    expect(fixture.logs.of('error')).toEqual([]);
  });

  test("skips the event without an error with onBusy: 'skip'", async () => {
    const { emit, seen } = await start();
    await fixture.lockElsewhere('order:7');
    await emit('skipping', 7);
    expect(seen).toEqual([]);
    expect(fixture.logs.of('error')).toEqual([]);
  });

  test('is refused at startup with @LockedHandler, because Nest runs no interceptors there', async () => {
    @Injectable()
    class Handlers {
      @OnEvent('handler')
      @LockedHandler('order:<data.id>')
      async handle(): Promise<void> {}
    }
    await expect(fixture.module({ providers: [Handlers] })).rejects.toMatchObject({
      warning: 'HANDLER_NOT_INTERCEPTED',
    });
  });
});
