import { fail, pass, warn, type Check } from '../check.js';
import { readSlots } from '../cluster-slots.js';

const SLOTS = 16_384;

const slots: Check = {
  name: 'slots',
  only: ['cluster'],
  perServer: async (server) => {
    const served = (await readSlots(server)).reduce((sum, { first, last }) => sum + last - first + 1, 0);
    if (served === SLOTS) return pass('All are served');
    const found = `${SLOTS - served} of ${SLOTS} slots are not served, so their locks are unavailable`;
    return fail(found, 'Run redis-cli --cluster check, then redis-cli --cluster fix.');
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
    return warn(`Failing: ${failing.join(', ')}`, 'Restart them, or remove them: redis-cli --cluster del-node.');
  },
};

/** Checks that every slot of a Cluster has a working master. */
export const CLUSTER_CHECKS: readonly Check[] = [slots, nodes];
