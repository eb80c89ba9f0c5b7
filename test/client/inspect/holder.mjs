// A process that waits for the lock "warm-up", so that its inbox is open, and then takes "order" again and again. It
// reports when it has it, and when its signal aborts.
import { createLockClient } from 'nestjs-redis-lock';
import { say } from '../../support/processes/say.mjs';

const locks = createLockClient({ ...JSON.parse(process.argv[2] ?? '{}'), logger: { warn() {} } });

await (await locks.acquire('warm-up', { wait: '1m' })).release();
for (let round = 0; ; round++) {
  const lock = await locks.acquire('order', { ttl: '1m', wait: '1m' });
  say('held', { round });
  await new Promise((resolve) => lock.signal.addEventListener('abort', resolve));
  say('aborted', { round, at: performance.timeOrigin + performance.now(), reason: lock.lost?.reason });
}
