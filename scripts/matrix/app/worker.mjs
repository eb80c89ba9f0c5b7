// A script without Nest holds a lock, and the app at the given URL finds it busy.
import assert from 'node:assert';
import { createLockClient } from 'nestjs-redis-lock/core';

const locks = createLockClient({ connection: process.env.REDIS_URL ?? '' });
const ask = async () => (await fetch(`${process.argv[2]}/edges/once`, { method: 'POST' })).status;
assert.strictEqual(await locks.run('shared', ask), 429);
assert.strictEqual(await ask(), 201);
await locks.close();
