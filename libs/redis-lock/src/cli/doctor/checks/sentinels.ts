import { count, fail, pass, skip, warn, type Check, type Setup } from '../check.js';
import { fieldsOf, type Server } from '../server.js';

/** With fewer, the loss of one leaves no majority to agree on a new master. */
const ENOUGH = 3;

const reachable = ({ sentinels }: Setup): readonly Server[] => sentinels.filter(({ failure }) => !failure);

const quorum: Check = {
  name: 'sentinels',
  only: ['sentinel'],
  once: async (setup) => {
    const away = setup.sentinels.filter(({ failure }) => failure);
    const [first] = reachable(setup);
    if (!first) return fail('No Sentinel can be reached', 'Check --sentinel, and $REDIS_SENTINEL_PASSWORD.');
    const master = fieldsOf(await first.call('SENTINEL', 'MASTER', setup.masterName));
    const known = Number(master['num-other-sentinels']) + 1;
    const needed = Number(master['quorum']);
    const found = `${count(known, 'Sentinel')}, quorum ${needed}`;
    if (needed > known) return fail(`${found}: no failover is possible`, 'Lower the quorum, or start more Sentinels.');
    if (away.length > 0) {
      return warn(`Unreachable: ${away.map(({ name }) => name).join(', ')}`, 'Start it, or correct its address.');
    }
    if (known < ENOUGH) {
      return warn(`${found}: if one fails, failover is impossible`, `Run at least ${ENOUGH}, on separate machines.`);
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
    const asked = reachable(setup);
    if (asked.length === 0) return skip('No Sentinel responded');
    const answers = await Promise.all(
      asked.map(async (sentinel) => {
        const address = await sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', setup.masterName);
        return Array.isArray(address) ? address.join(':') : 'no master';
      }),
    );
    const named = [...new Set(answers)];
    if (named.length > 1) {
      return fail(
        `The Sentinels report ${named.join(' and ')}: two callers can hold one lock`,
        'Wait for the failover to finish. If this persists, run SENTINEL RESET so that the Sentinels rediscover ' +
          'each other.',
      );
    }
    if (named[0] === 'no master') {
      return fail(`No Sentinel knows ${setup.masterName}`, 'Correct --master-name: SENTINEL MASTERS lists them.');
    }
    return pass(`All report ${named[0]}`);
  },
};

/** Whether a master that fails is replaced, by one other. */
export const SENTINEL_CHECKS: readonly Check[] = [quorum, agreement];
