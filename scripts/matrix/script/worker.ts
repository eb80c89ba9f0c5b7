// Holds a lock while a second copy of this script tries to acquire it. The event loop is blocked for longer than the
// lease, so only the watchdog thread can keep the lock.
import assert from 'node:assert';
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { createLockClient, LockBusyError } from 'nestjs-redis-lock/core';

const TTL_MS = 4_000;

async function main(): Promise<void> {
  const locks = createLockClient({ connection: process.env['REDIS_URL'] ?? '', watchdog: 'thread' });
  if (process.argv.includes('second')) {
    await sleep(TTL_MS);
    await assert.rejects(locks.acquire('order:7', { wait: 0 }), LockBusyError);
  } else {
    const second = [...process.argv.slice(1), 'second'];
    await locks.run('order:7', () => execFileSync(process.execPath, second), { ttl: TTL_MS });
  }
  await locks.close();
}
void main();
