// A process that makes one idempotent call at a time: a line with JSON comes in, `{ key, options }`, and the result
// goes out. Its work counts in Redis how often it ran, and takes `workMs`.
import { Redis } from 'ioredis';
import { createLockClient } from 'nestjs-redis-lock';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { say } from '../../support/processes/say.mjs';

const { url, prefix, workMs = 0 } = JSON.parse(process.argv[2] ?? '{}');

const locks = createLockClient({ connection: url, prefix, logger: { warn() {} } });
const redis = new Redis(url);
say('ready');

for await (const line of createInterface({ input: process.stdin })) {
  const { key, options } = JSON.parse(line);
  const result = await locks.idempotent(
    key,
    async () => {
      say('working');
      const charged = await redis.incr(`${prefix}:charged`);
      await pause(workMs);
      return { pid: process.pid, charged };
    },
    options,
  );
  say('returned', { result });
}
