// Checks that a transaction of a client that no provider has keeps a lock, or refuses it under REPEATABLE READ.
import assert from 'node:assert';
import { createRequire } from 'node:module';
import { createLockClient } from 'nestjs-redis-lock/core';

const name = 'drizzle-orm/mysql2';
/** @type {typeof import('drizzle-orm/mysql2')} */
const { drizzle } = process.argv[2] === 'require' ? createRequire(import.meta.url)(name) : await import(name);
const db = drizzle(process.env['DATABASE_URL'] ?? '');
const locks = createLockClient({ store: 'memory', warnings: { OLD_SNAPSHOT: 'off' } });
const isKept = async () => locks.run('wallet', () => 1).then(async () => locks.isLocked('wallet'));

assert.equal(await db.transaction(isKept, { isolationLevel: 'read committed' }), true);
assert.equal(await db.transaction(async (tx) => tx.transaction(isKept), { isolationLevel: 'read committed' }), true);
assert.equal(await locks.isLocked('wallet'), false);
await assert.rejects(db.transaction(isKept), { code: 'LOCK_TRANSACTION', reason: 'staleRead' });
await locks.close();
db.$client.end();
