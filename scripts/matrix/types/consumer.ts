import { Injectable, Module } from '@nestjs/common';
import {
  createLockClient,
  CronLocked,
  isLockError,
  Locked,
  lockKey,
  LockService,
  RedisLockModule,
  type LockHandle,
} from 'nestjs-redis-lock';
import { NO_INBOX, type LockStore } from 'nestjs-redis-lock/store';
import { attachLocks, storeContract, type StoreUnderTest } from 'nestjs-redis-lock/testing';
import { LockHealthIndicator } from 'nestjs-redis-lock/terminus';
import { fencedUpdate } from 'nestjs-redis-lock/typeorm';
import { Redis } from 'ioredis';
import { HealthCheckService, type HealthCheckResult } from '@nestjs/terminus';
import type { EntityManager } from 'typeorm';

export class Voucher {
  id = 0;
  stock = 0;
  fence: number | null = null;
}

@Injectable()
export class Orders {
  constructor(private readonly locks: LockService) {}

  @Locked('order:<userId>', { wait: '2s' })
  async buy(userId: number): Promise<string> {
    const outcome = await this.locks.tryRun(lockKey`user:${userId}`, (lock) => lock.fencingToken);
    const token: number | undefined = outcome.ran ? outcome.value : undefined;
    return String(token);
  }

  // @ts-expect-error a method that returns a plain value cannot be locked
  @Locked('order:<userId>')
  plain(userId: number): string {
    return String(userId);
  }

  @CronLocked('nightly', { minHold: '1m' })
  async nightly(): Promise<void> {}
}

@Module({
  imports: [
    RedisLockModule.forRoot({ connection: 'redis://localhost:6379' }),
    RedisLockModule.forRootAsync({ useFactory: () => ({ connection: new Redis({ lazyConnect: true }) }) }),
  ],
  providers: [Orders],
})
export class AppModule {}

export async function use(manager: EntityManager): Promise<void> {
  const client = createLockClient({ store: 'memory' });
  client.events.on('lost', ({ key }) => key.toUpperCase());
  await using lock: LockHandle = await client.acquire('stock:42', { wait: 0 });
  await fencedUpdate(manager, Voucher, { id: 1 }, { stock: 2 }, lock);
  try {
    await client.run(['a', 'b'], ({ signal }) => signal.aborted);
  } catch (error) {
    if (isLockError(error)) error.code satisfies string;
  }
  attachLocks({}, client);
}

// @ts-expect-error without Temporal, a duration still isn't just anything
void createLockClient({ store: 'memory' }).acquire('stock:42', { wait: new Date() });

export const ready = (health: HealthCheckService, locks: LockHealthIndicator): Promise<HealthCheckResult> =>
  health.check([() => locks.isHealthy('redis', { timeout: '500ms' })]);

export const checks = (store: LockStore, under: () => StoreUnderTest): unknown => [
  store,
  storeContract,
  under,
  NO_INBOX,
];
