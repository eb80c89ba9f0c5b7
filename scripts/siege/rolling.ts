import { QueueEvents } from 'bullmq';
import { moduleOfApp } from './broken/app.ts';

/** A shutdown that takes longer than this counts as hung, even on a slow machine. In ms. */
const GRACE_MS = 60_000;

/**
 * The failures during rolling restarts.
 *
 * @typedef {object} Rollout
 * @property {number} restarts the requested number
 * @property {readonly string[]} failedJobs
 * @property {readonly string[]} forcedExits
 */

/**
 * Restarts the nodes in turn with SIGTERM, as a deployment does. There are no other faults, so no job or request should
 * fail.
 *
 * @param {import('./place.ts').Place} place
 * @param {number} restarts
 * @param {import('../../testkit/cleanup.ts').Cleanup} cleanup
 * @returns {Promise<ReturnType<typeof import('./faults.ts').faultsOf> & { rollout: Rollout }>} `rollout` fills as the
 *   siege runs
 */
export async function rollingRestarts(place, restarts, cleanup) {
  const { fleet } = place;
  const failedJobs = await watchJobs(place, cleanup);
  /** @type {string[]} */
  const forcedExits = [];
  let turn = 0;
  const restartNext = async () => {
    const member = /** @type {import('./fleet.ts').Member} */ (fleet.members[turn++ % fleet.members.length]);
    const ending = await fleet.replace(member, GRACE_MS);
    // Nest raises the signal again once all its hooks have run.
    if (ending !== 'SIGTERM') forcedExits.push(`${member.node.name} ended with ${ending}`);
  };
  return {
    faults: { 'node replaced': restartNext },
    passed: async () => undefined,
    rollout: { restarts, failedJobs, forcedExits },
  };
}

/**
 * Collects the jobs that fail or that their worker abandons. A refused order doesn't count as a failure.
 *
 * @param {import('./place.ts').Place} place
 * @param {import('../../testkit/cleanup.ts').Cleanup} cleanup
 * @returns {Promise<string[]>}
 */
async function watchJobs({ redis, queuePrefix }, cleanup) {
  const refusals = Object.values((await moduleOfApp('seckill/refusal.js')).refusals);
  const connection = { url: redis.server.url };
  const events = new QueueEvents('orders', { connection, prefix: queuePrefix, lastEventId: '0' });
  cleanup.add(() => events.close());
  /** @type {string[]} */
  const failed = [];
  events.on('failed', ({ jobId, failedReason }) => {
    if (!refusals.includes(failedReason)) failed.push(`${jobId}: ${failedReason}`);
  });
  events.on('stalled', ({ jobId }) => failed.push(`${jobId}: its worker abandoned it`));
  return failed;
}
