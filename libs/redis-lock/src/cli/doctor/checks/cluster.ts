import { fail, pass, warn, type Check } from '../check.js';
import { readSlots } from '../cluster-slots.js';

const SLOTS = 16_384;
const SLOTS_REMEDY =
  'Run redis-cli --cluster check, and then --cluster fix, unless a server lists only itself: --cluster fix there ' +
  'creates a second Cluster. Rejoin that server with CLUSTER MEET and CLUSTER REPLICATE. If that server had no ' +
  'replica, skip CLUSTER REPLICATE. Instead, run CLUSTER FORGET <its old ID> on all other servers, then ' +
  '--cluster fix on one of those servers.';
const NODES_REMEDY =
  'Restart these servers. If a crashed master has a replica, restart that master only after the replica has taken ' +
  'over. To remove a dead server without slots, run CLUSTER FORGET on all other servers.';

const slots: Check = {
  name: 'slots',
  only: ['cluster'],
  perServer: async (server) => {
    const served = (await readSlots(server)).reduce((sum, { first, last }) => sum + last - first + 1, 0);
    if (served === SLOTS) return pass('All are served');
    return fail(`${SLOTS - served} of ${SLOTS} slots are not served, so their locks are unavailable`, SLOTS_REMEDY);
  },
};

const nodes: Check = {
  name: 'nodes',
  only: ['cluster'],
  perServer: async (server) => {
    const lines = String(await server.call('CLUSTER', 'NODES'))
      .trim()
      .split('\n');
    const failing = lines.flatMap((line) => {
      const [, address = '', flags = '', , , , , link] = line.split(' ');
      const isFailing = /\bfail\b|\bfail\?|noaddr/.test(flags) || (link !== 'connected' && !flags.includes('myself'));
      return isFailing ? [`${address.split('@')[0]} (${flags})`] : [];
    });
    if (failing.length === 0) return pass(`All ${lines.length} are connected`);
    return warn(`Failing: ${failing.join(', ')}`, NODES_REMEDY);
  },
};

/** Checks that every slot of a Cluster has a working master. */
export const CLUSTER_CHECKS: readonly Check[] = [slots, nodes];
