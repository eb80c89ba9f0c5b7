import { fileURLToPath } from 'node:url';
import { createLockClient } from 'nestjs-redis-lock';
import { Child } from '../../testkit/child.ts';
import type { Cleanup } from '../../testkit/cleanup.ts';
import { readyWithinMs } from '../../testkit/servers/server-process.ts';

const holderScript = fileURLToPath(new URL('lock-holder.ts', import.meta.url));
const key = 'takeover';
const ttl = 3_000;

/**
 * Kills a lock's holder while another client waits. The kill comes right after a renewal, which is the worst case: the
 * whole lease has yet to expire.
 *
 * @returns how long the next holder waited after the kill
 */
export async function measureTakeover({
  redisUrl,
  prefix,
  cleanup,
}: {
  redisUrl: string;
  prefix: string;
  cleanup: Cleanup;
}): Promise<{ ms: number; ttl: number }> {
  const env = { ...process.env, REDIS_URL: redisUrl, LOCK_PREFIX: prefix, LOCK_KEY: key, LOCK_TTL: String(ttl) };
  const holder = new Child(process.execPath, [holderScript], { env });
  cleanup.add(() => holder.stop());
  await holder.printed(/held/, readyWithinMs);
  const locks = createLockClient({ connection: redisUrl, prefix, slowWait: Infinity });
  cleanup.add(() => locks.close());
  const next = locks.acquire(key, { ttl, wait: 10 * ttl });
  next.catch(() => {}); // it is awaited below
  await holder.printed(/renewed/);
  const killed = performance.now();
  holder.kill('SIGKILL');
  const lock = await next;
  const ms = Math.round(performance.now() - killed);
  await lock.release();
  await locks.close();
  return { ms, ttl };
}
