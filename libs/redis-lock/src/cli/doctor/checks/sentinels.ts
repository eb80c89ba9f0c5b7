import { DEFAULT_SETTINGS } from '../../../client/options/lock-settings.js';
import { durationText } from '../../output/duration-text.js';
import { count, fail, pass, skip, warn, type Check, type Setup } from '../check.js';
import { parseFields, type Server } from '../server.js';

/** With fewer Sentinels, losing one leaves no majority to elect a new master. */
const MIN_SENTINELS = 3;

const reachable = ({ sentinels }: Setup): readonly Server[] => sentinels.filter(({ failure }) => !failure);

const quorum: Check = {
  name: 'sentinels',
  only: ['sentinel'],
  once: async (setup) => {
    const unreachable = setup.sentinels.filter(({ failure }) => failure);
    const [first] = reachable(setup);
    if (!first) return fail('No Sentinel can be reached', 'Check --sentinel, and $REDIS_SENTINEL_PASSWORD.');
    const master = parseFields(await first.call('SENTINEL', 'MASTER', setup.masterName));
    const total = Number(master['num-other-sentinels']) + 1;
    const needed = Number(master['quorum']);
    const found = `${count(total, 'Sentinel')}, quorum ${needed}`;
    if (needed > total) return fail(`${found}: no failover is possible`, 'Lower the quorum, or start more Sentinels.');
    if (unreachable.length > 0) {
      return warn(
        `Unreachable: ${unreachable.map(({ name }) => name).join(', ')}`,
        'Start it, or correct its address.',
      );
    }
    if (total < MIN_SENTINELS) {
      return warn(
        `${found}: if one fails, failover is impossible`,
        `Run at least ${MIN_SENTINELS}, on separate machines.`,
      );
    }
    const vote = await first.call('SENTINEL', 'CKQUORUM', setup.masterName).then(String, (error: Error) => error);
    if (vote instanceof Error) return fail(vote.message, 'Start the Sentinels that are down.');
    return pass(found);
  },
};

const agreement: Check = {
  name: 'same master',
  only: ['sentinel'],
  once: async (setup) => {
    const sentinels = reachable(setup);
    if (sentinels.length === 0) return skip('No Sentinel responded');
    const addresses = await Promise.all(
      sentinels.map(async (sentinel) => {
        const address = await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', setup.masterName);
        return Array.isArray(address) ? address.join(':') : 'no master';
      }),
    );
    const masters = [...new Set(addresses)];
    if (masters.length > 1) {
      return fail(
        `The Sentinels report ${masters.join(' and ')}: two callers can hold one lock`,
        'Wait for the failover to finish. If this persists, run SENTINEL REMOVE on the Sentinel that is wrong, ' +
          'then SENTINEL MONITOR with the current master, and restore its settings.',
      );
    }
    if (masters[0] === 'no master') {
      return fail(`No Sentinel knows ${setup.masterName}`, 'Correct --master-name: SENTINEL MASTERS lists them.');
    }
    return pass(`All that were reached report ${masters[0]}`);
  },
};

const failoverTime: Check = {
  name: 'failover time',
  only: ['sentinel'],
  once: async (setup) => {
    const replies = await Promise.allSettled(
      reachable(setup).map(async (sentinel) =>
        parseFields(await sentinel.call('SENTINEL', 'MASTER', setup.masterName)),
      ),
    );
    const masters = replies.flatMap((reply) => (reply.status === 'fulfilled' ? [reply.value] : []));
    if (masters.length === 0) return skip('No Sentinel reports the master');
    const downAfterMs = Math.max(...masters.map((master) => Number(master['down-after-milliseconds'])));
    const found = `A master counts as down after ${durationText(downAfterMs)}`;
    // Two thirds of a lease are certain to be left. The election and the reconnect need a few seconds of that.
    const { ttlMs } = DEFAULT_SETTINGS;
    if (downAfterMs <= ttlMs / 2) return pass(found);
    return warn(
      `${found}: if it crashes, locks with the default ttl of ${durationText(ttlMs)} can expire before the failover ends`,
      `Run SENTINEL SET ${setup.masterName} down-after-milliseconds 15000 on each Sentinel. A lower value turns ` +
        'short stalls into failovers, which lose writes. ' +
        `Or give your locks a ttl of ${Math.ceil((2 * downAfterMs) / 1_000)}s or more.`,
    );
  },
};

/** Checks that a failed master is replaced by exactly one new master, before the leases end. */
export const SENTINEL_CHECKS: readonly Check[] = [quorum, agreement, failoverTime];
