import { describe, expect, test } from '@jest/globals';
import { Controller, UseFilters } from '@nestjs/common';
import { EventPattern, MessagePattern, Payload } from '@nestjs/microservices';
import { currentLock, Locked, LockedHandler, LockService } from 'nestjs-redis-lock';
import { makeLost } from 'nestjs-redis-lock/testing';
import { firstValueFrom, lastValueFrom, Observable, Subject, tap, toArray } from 'rxjs';
import { NestFixture } from '../support/nest-fixture.js';
import { recordEvents, rejection } from '../../support/assertions/outcomes.js';
import { describeWithRedis, uniquePrefix } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { LockRpcFilter } from './filters.js';
import { microservice, TRANSPORTS } from './microservice.js';

/** All tests share the channels of one Redis, so the patterns need a unique prefix. */
const service = uniquePrefix();

interface OrderDto {
  id: number;
}

@Controller()
class Orders {
  readonly seen: string[] = [];
  readonly source = new Subject<string>();

  constructor(private readonly locks: LockService) {}

  @Locked('order:<order.id>', { wait: 0 })
  @MessagePattern(`${service}:locked-above`)
  async lockedAbove(@Payload() order: OrderDto): Promise<string> {
    return `${order.id} under ${currentLock().key}`;
  }

  @MessagePattern(`${service}:locked-below`)
  @Locked('order:<order.id>', { wait: 0 })
  async lockedBelow(@Payload() order: OrderDto): Promise<string> {
    return `${order.id} under ${currentLock().key}`;
  }

  @LockedHandler('order:<data.id:int>', { wait: 0 })
  @MessagePattern(`${service}:handler-above`)
  handlerAbove(@Payload() order: OrderDto): string {
    return `${order.id} under ${currentLock().key}`;
  }

  @MessagePattern(`${service}:handler-below`)
  @LockedHandler('order:<data.id:int>', { wait: 0 })
  handlerBelow(@Payload() order: OrderDto): string {
    return `${order.id} under ${currentLock().key}`;
  }

  @UseFilters(LockRpcFilter)
  @MessagePattern(`${service}:filtered`)
  @LockedHandler('order:<data.id:int>', { wait: 0 })
  filtered(): string {
    return 'never';
  }

  @MessagePattern(`${service}:lost`)
  @LockedHandler('order:<data.id>', { wait: 0 })
  async lost(): Promise<string> {
    await makeLost(this.locks, currentLock().key);
    return 'done, but not under the lock';
  }

  @MessagePattern(`${service}:stream`)
  @LockedHandler('order:<data.id:int>', { wait: 0 })
  stream(@Payload() order: OrderDto): Observable<string> {
    return this.streamOf(order);
  }

  @MessagePattern(`${service}:locked-stream`)
  @Locked('order:<order.id>', { wait: 0 })
  lockedStream(@Payload() order: OrderDto): Observable<string> {
    return this.streamOf(order);
  }

  @EventPattern<string>(`${service}:event-locked`)
  @Locked('order:<order.id>', { wait: 0 })
  async eventLocked(@Payload() order: OrderDto): Promise<void> {
    this.seen.push(`${order.id} under ${currentLock().key}`);
  }

  @LockedHandler('order:<data.id>', { wait: 0 })
  @EventPattern<string>(`${service}:event-handler`)
  eventHandler(@Payload() order: OrderDto): void {
    this.seen.push(`${order.id} under ${currentLock().key}`);
  }

  @MessagePattern(`${service}:context`)
  @LockedHandler('sent:<context.args.0>', { wait: 0 })
  context(): string {
    return currentLock().key;
  }

  private streamOf({ id }: OrderDto): Observable<string> {
    return new Observable((subscriber) => {
      subscriber.next(`${id} under ${currentLock().key}`);
      subscriber.add(this.source.subscribe(subscriber));
    });
  }
}

const MESSAGES = ['locked-above', 'locked-below', 'handler-above', 'handler-below'];
const INTERNAL = { status: 'error', message: 'Internal server error' };

describeWithRedis('A locked microservice handler', () => {
  const fixture = NestFixture.use();

  describe.each(TRANSPORTS)('over %s', (transport) => {
    const start = async () => {
      const { app, client } = await microservice(fixture, transport, { controllers: [Orders] });
      const send = async (pattern: string, data: unknown): Promise<unknown> =>
        firstValueFrom(client.send(`${service}:${pattern}`, data));
      return { client, send, orders: app.get(Orders), locks: app.get(LockService) };
    };

    test('runs under the lock of the message data, in either decorator order', async () => {
      const { send } = await start();
      for (const pattern of MESSAGES) expect(await send(pattern, { id: 7 })).toBe('7 under order:7');
      await fixture.expectNothingLocked();
    });

    test('logs a busy lock, sends the client a generic error, and serves other keys', async () => {
      const { send } = await start();
      await fixture.lockElsewhere('order:7');
      for (const pattern of MESSAGES) {
        expect(await rejection(send(pattern, { id: 7 }))).toEqual(INTERNAL);
        expect(fixture.logs.of('error').at(-1)).toContain('Lock "order:7" is busy');
        expect(await send(pattern, { id: 8 })).toBe('8 under order:8');
      }
    });

    test('sends the error code but not the key with the filter from the manual', async () => {
      const { send } = await start();
      await fixture.lockElsewhere('order:7');
      expect(await rejection(send('filtered', { id: 7 }))).toEqual({
        status: 'error',
        code: 'LOCK_BUSY',
        httpStatus: 429,
        message: 'Busy, please try again',
      });
      expect(await rejection(send('filtered', { id: 'seven' }))).toMatchObject({
        code: 'LOCK_ARGUMENT',
        httpStatus: 400,
      });
      expect(fixture.logs.of('error')).toEqual([]);
    });

    test('sends an error instead of the result if the lock is lost while it runs', async () => {
      const { client } = await start();
      const results: unknown[] = [];
      const all = client.send(`${service}:lost`, { id: 7 }).pipe(tap((result) => results.push(result)));
      expect(await rejection(lastValueFrom(all))).toEqual(INTERNAL);
      expect(results).toEqual([]);
      expect(fixture.logs.of('error').at(-1)).toMatch(/^Lock "order:7" .*was lost/);
    });

    test('releases the lock before the client receives a plain result', async () => {
      const { send } = await start();
      for (let id = 0; id < 50; id++) expect(await send('handler-below', { id: 7 })).toBe('7 under order:7');
    });

    test.each(['stream', 'locked-stream'])('holds the lock until its Observable completes (%s)', async (pattern) => {
      const { client, orders } = await start();
      const items: unknown[] = [];
      const all = Promise.all(
        [7, 8].map(async (id) =>
          lastValueFrom(
            client.send(`${service}:${pattern}`, { id }).pipe(
              tap((item) => items.push(item)),
              toArray(),
            ),
          ),
        ),
      );
      await waitFor(() => items.length === 2);
      await waitFor(async () => (await fixture.lockedKeys()).length === 2);
      expect(await fixture.lockedKeys()).toEqual(['order:7', 'order:8']);
      orders.source.complete();
      expect(await all).toEqual([['7 under order:7'], ['8 under order:8']]);
      await fixture.expectNothingLocked();
    });

    test.each(['event-locked', 'event-handler'])('handles an event under the lock of its data (%s)', async (event) => {
      const { client, orders } = await start();
      await lastValueFrom(client.emit(`${service}:${event}`, { id: 7 }), { defaultValue: undefined });
      await waitFor(() => orders.seen.length === 1);
      expect(orders.seen).toEqual(['7 under order:7']);
      await fixture.expectNothingLocked();
    });

    test.each(['event-locked', 'event-handler'])(
      'drops an event whose lock is busy without notifying the sender (%s)',
      async (event) => {
        const { client, orders, locks } = await start();
        const refused = recordEvents(locks, 'refused');
        const elsewhere = await fixture.lockElsewhere('order:7');
        await lastValueFrom(client.emit(`${service}:${event}`, { id: 7 }), { defaultValue: undefined });
        await waitFor(() => refused.length === 1);
        expect(refused[0]).toMatchObject({ key: 'order:7', code: 'LOCK_BUSY' });
        await elsewhere.release();
        await lastValueFrom(client.emit(`${service}:${event}`, { id: 8 }), { defaultValue: undefined });
        await waitFor(() => orders.seen.length > 0);
        expect(orders.seen).toEqual(['8 under order:8']);
        expect(fixture.logs.of('error')).toEqual([expect.stringContaining('Lock "order:7" is busy')]);
        await fixture.expectNothingLocked();
      },
    );
  });

  test('can use the message context in its key', async () => {
    const { client } = await microservice(fixture, 'Redis', { controllers: [Orders] });
    const pattern = `${service}:context`;
    expect(await firstValueFrom(client.send(pattern, {}))).toBe(`sent:${pattern.replace(':', '%3A')}`);
  });
});
