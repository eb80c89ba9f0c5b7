// Uses a lock, a task, an election, the watchdog thread and an imported Drizzle in a Nest application context.
import { NestFactory } from '@nestjs/core';
import { drizzle } from 'drizzle-orm/sqlite-proxy';
import { LockService, RedisLockModule } from 'nestjs-redis-lock';
import assert from 'node:assert';
import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';

const TTL_MS = 2_000;

// The thread starts long after the process, so the two clocks are far apart unless they are aligned.
await sleep(3 * TTL_MS);
const module = RedisLockModule.forRoot({ connection: process.env['REDIS_URL'] ?? '' });
const app = await NestFactory.createApplicationContext(module, { logger: ['error'] });
const locks = app.get(LockService);

const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2 * TTL_MS);
const lock = await locks.acquire('order:7', { ttl: TTL_MS });
block();
assert.ok(lock.held);
assert.strictEqual(await lock.release(), 'released');

assert.strictEqual(await locks.guard('poll', () => 'ran', { every: '1m' })(), 'ran');

const lockLate = async () => locks.run('invoice', () => 1).then(async () => locks.isLocked('invoice'));
assert.ok(await drizzle(async () => ({ rows: [] })).transaction(lockLate));

const request = new AsyncLocalStorage();
const contextOfLeader = new Promise((resolve) =>
  request.run('candidate', () => locks.elect('leader', { onElected: () => resolve(request.getStore()) })),
);
assert.strictEqual(await contextOfLeader, undefined);
await app.close();
