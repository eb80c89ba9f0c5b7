// A program without Nest. It reports which of its clients keep a lock until the commit.
import { createLockClient } from 'nestjs-redis-lock/core';
import { DataSource } from 'typeorm';
import { say } from '../../support/processes/say.mjs';

const { url } = JSON.parse(process.argv[2] ?? '{}');
const source = await new DataSource({ type: 'mariadb', url }).initialize();

/** @param {boolean} watchTransactions */
async function tryClient(watchTransactions) {
  const locks = createLockClient({ store: 'memory', watchTransactions });
  const isKept = await source.transaction(async (manager) => {
    await locks.run('invoice', async () => manager.query('DELETE FROM invoice'));
    return locks.isLocked('invoice');
  });
  await locks.close();
  return { isKept, subscribers: source.subscribers.length };
}

say('done', {
  beforeWatching: await tryClient(false),
  watching: await tryClient(true),
  optedOut: await tryClient(false),
});
await source.destroy();
