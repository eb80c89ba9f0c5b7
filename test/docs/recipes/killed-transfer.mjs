// A node that runs the README's transfer, and is killed right before or right after its commit.
import { createLockClient } from 'nestjs-redis-lock';
import { attachLocks } from 'nestjs-redis-lock/testing';
import { ORMS } from '../../../testkit/orms/index.ts';

/** @type {{ url: string, prefix: string, databaseUrl: string, recipe: string, moment: 'before' | 'after' }} */
const { url, prefix, databaseUrl, recipe, moment } = JSON.parse(process.argv[2] ?? '{}');

const { client } = await ORMS['Prisma 7'](databaseUrl);
const prisma = {
  /** @param {(tx: unknown) => Promise<void>} work */
  async $transaction(work) {
    await client.$transaction(async (/** @type {unknown} */ tx) => {
      await work(tx);
      if (moment === 'before') process.kill(process.pid, 'SIGKILL');
    });
    process.kill(process.pid, 'SIGKILL');
  },
};

const { Transfers } = await import(recipe);
const locks = createLockClient({ connection: url, prefix, ttl: '2s', commandTimeout: '30s', wait: '50s' });
await attachLocks(new Transfers(prisma), locks).transfer('a', 1, 2, 30);
