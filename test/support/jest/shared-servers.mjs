import { randomBytes } from 'node:crypto';
import {
  checkGivenServers,
  deleteKeys,
  GivenServerError,
  queryServer,
} from '../../../testkit/servers/given-servers.ts';
import { findRedisServer, startRedis } from '../../../testkit/servers/index.ts';

/** @typedef {typeof globalThis & { leaveSharedRedis?: () => Promise<void> }} Shared */

/**
 * Checks the given servers. Without REDIS_URL, starts one Redis for all tests that don't disturb the server. Each test
 * uses its own prefix, which begins with that of the run.
 */
export async function setUpSharedServers() {
  const id = randomBytes(5).toString('hex');
  const prefix = `test-${id}`;
  const tryDatabase = async (/** @type {string} */ url) => {
    for (const verb of ['CREATE', 'DROP']) await queryServer(url, `${verb} DATABASE redis_lock_test_${id}`);
  };
  const { redisUrl, databaseUrl } = await checkGivenServers({ tell: console.error, tryDatabase }).catch((error) => {
    if (!(error instanceof GivenServerError)) throw error;
    // Jest would bury the message in a stack trace.
    console.error(error.message);
    process.exit(1);
  });
  if (!databaseUrl) delete process.env.DATABASE_URL;
  process.env.TEST_RUN_PREFIX = prefix;

  const shared = /** @type {Shared} */ (globalThis);
  if (redisUrl) {
    console.error(`This run's keys contain ${prefix}, and are deleted at its end.`);
    process.env.TEST_REDIS_URL = redisUrl;
    shared.leaveSharedRedis = () => deleteKeys(redisUrl, prefix);
  } else if (findRedisServer()) {
    const redis = await startRedis();
    process.env.TEST_REDIS_URL = redis.url;
    shared.leaveSharedRedis = () => redis.stop();
  }
}
