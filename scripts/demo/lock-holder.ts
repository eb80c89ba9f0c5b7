// A separate process that acquires a lock, keeps renewing it, and never releases it.
import { setTimeout as sleep } from 'node:timers/promises';
import { createLockClient } from 'nestjs-redis-lock';

const { REDIS_URL = '', LOCK_PREFIX = '', LOCK_KEY = '', LOCK_TTL = '' } = process.env;
const locks = createLockClient({ connection: REDIS_URL, prefix: LOCK_PREFIX });
const lock = await locks.acquire(LOCK_KEY, { ttl: Number(LOCK_TTL) });
process.stdout.write('held\n');
// Print each renewal, which shows as an increase in the remaining lease.
for (let before = lock.remaining; ; await sleep(5)) {
  if (lock.remaining > before) process.stdout.write('renewed\n');
  before = lock.remaining;
}
