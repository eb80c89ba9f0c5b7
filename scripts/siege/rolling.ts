import { QueueEvents } from 'bullmq';
import type { Cleanup } from '../../testkit/cleanup.ts';
import { moduleOfApp } from './broken/app.ts';
import type { faultsOf } from './faults.ts';
import type { Member } from './fleet.ts';
import type { Place } from './place.ts';

/** A shutdown that takes longer than this counts as hung, even on a slow machine. In ms. */
const GRACE_MS = 60_000;

/** The failures during rolling restarts. */
export interface Rollout {
  /** The requested number. */
  restarts: number;
  failedJobs: readonly string[];
  forcedExits: readonly string[];
}

/**
 * Restarts the nodes in turn with SIGTERM, as a deployment does. There are no other faults, so no job or request should
 * fail.
 *
 * @returns `rollout` fills as the siege runs
 */
export async function rollingRestarts(
  place: Place,
  restarts: number,
  cleanup: Cleanup,
): Promise<ReturnType<typeof faultsOf> & { rollout: Rollout }> {
  const { fleet } = place;
  const failedJobs = await watchJobs(place, cleanup);
  const forcedExits: string[] = [];
  let turn = 0;
  const restartNext = async () => {
    const member = fleet.members[turn++ % fleet.members.length] as Member;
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

/** Collects the jobs that fail or that their worker abandons. A refused order doesn't count as a failure. */
async function watchJobs({ redis, queuePrefix }: Place, cleanup: Cleanup): Promise<string[]> {
  const refusals = Object.values((await moduleOfApp('seckill/refusal.js')).refusals);
  const connection = { url: redis.server.url };
  const events = new QueueEvents('orders', { connection, prefix: queuePrefix, lastEventId: '0' });
  cleanup.add(() => events.close());
  const failed: string[] = [];
  events.on('failed', ({ jobId, failedReason }) => {
    if (!refusals.includes(failedReason)) failed.push(`${jobId}: ${failedReason}`);
  });
  events.on('stalled', ({ jobId }) => failed.push(`${jobId}: its worker abandoned it`));
  return failed;
}
