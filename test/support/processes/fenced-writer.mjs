// A process that takes the lock "order" with a short lease, and writes under it when it reads a line, even if the lock
// is lost by then. Tests stop the process between the two steps.
import { createLockClient, fencedSet, fencingHeaders } from 'nestjs-redis-lock';
import { fencedUpdate } from 'nestjs-redis-lock/typeorm';
import { Redis } from 'ioredis';
import { createInterface } from 'node:readline';
import { DataSource, EntitySchema } from 'typeorm';
import { say } from './say.mjs';

const { url, prefix, to, type, database, service } = JSON.parse(process.argv[2] ?? '{}');

const Item = new EntitySchema({
  name: 'item',
  columns: { id: { type: 'int', primary: true }, stock: { type: 'int' }, fence: { type: 'bigint', nullable: true } },
});

/** @type {Record<string, () => Promise<{ write(lock: import('nestjs-redis-lock').LockHandle): Promise<unknown>, end(): unknown }>>} */
const targets = {
  async redis() {
    const redis = new Redis(url);
    return {
      write: async (lock) => fencedSet(redis, `${prefix}:value`, 'late', lock),
      end: () => redis.disconnect(),
    };
  },
  async typeorm() {
    const source = await new DataSource({ type, url: database, entities: [Item] }).initialize();
    return {
      write: async (lock) => fencedUpdate(source.manager, Item, { id: 1 }, { stock: 0 }, lock),
      end: () => source.destroy(),
    };
  },
  async http() {
    return {
      write: async (lock) => {
        const { status } = await fetch(service, { method: 'PUT', headers: fencingHeaders(lock) });
        if (status === 409) throw Object.assign(new Error('409'), { code: 'LOCK_FENCED' });
      },
      end: () => undefined,
    };
  },
};

const target = await /** @type {NonNullable<typeof targets['redis']>} */ (targets[to])();
const locks = createLockClient({ connection: url, prefix, logger: { warn() {} } });
const input = createInterface({ input: process.stdin });
const told = new Promise((resolve) => input.once('line', resolve));
const lock = await locks.acquire('order', { ttl: 500 });
say('holding', { fencingToken: lock.fencingToken });
await told;
await target.write(lock).then(
  () => say('written'),
  (error) => say('rejected', { code: error.code }),
);
await lock.release();
await target.end();
await locks.close();
input.close();
process.stdin.destroy();
