import { UNSEEN, clientOf } from '../../../store/layout.js';
import { inboxPrefix } from '../../../store/redis/physical-key.js';
import { count, fail, pass, warn, type Check } from '../check.js';
import { getKeyScan, type KeyScan } from '../probes/key-scan.js';
import type { Server } from '../server.js';
import { listFirst, printable } from '../../../shared/printable.js';

/** How long a client that has just started waiting may take to subscribe, in ms. */
const SUBSCRIBE_GRACE_MS = 1_000;

const keyList = (keys: readonly string[]): string => printable(listFirst(keys));

const scannedText = ({ scanned, isComplete }: KeyScan): string =>
  `${isComplete ? '' : 'the first '}${count(scanned, 'key')}`;

const foreign: Check = {
  name: 'other data',
  perServer: async (server, { prefix }) => {
    const scan = await getKeyScan(server, prefix);
    if (scan.foreign.length === 0) return pass(`None among ${scannedText(scan)} under ${prefix}:`);
    return warn(
      `Not written by this library: ${keyList(scan.foreign)}`,
      'Find out what writes these keys: they may be the live locks of another library. They only get in the way of a lock that needs the same name.',
    );
  },
};

const endless: Check = {
  name: 'endless locks',
  perServer: async (server, { prefix }) => {
    const scan = await getKeyScan(server, prefix);
    if (scan.endless.length === 0) return pass(`None among ${scannedText(scan)}`);
    return fail(
      `No expiry, so they can never be acquired: ${keyList(scan.endless)}`,
      'PEXPIRE them with your longest ttl, and find out who runs PERSIST.',
    );
  },
};

/** Finds the clients in these queues that aren't subscribed to their inbox on any server. */
async function findUnsubscribedClients(
  queues: readonly string[],
  server: Server,
  all: readonly Server[],
  prefix: string,
) {
  const members = await Promise.all(queues.map(async (queue) => server.call('ZRANGE', queue, 0, 99)));
  const waiting = (members.flat() as string[]).filter((member) => !member.endsWith(UNSEEN)).map(clientOf);
  const clients = [...new Set(waiting)];
  const isSubscribed = await Promise.all(
    clients.map(async (client) => {
      const inbox = inboxPrefix(prefix) + client;
      const replies = await Promise.all(
        all.filter(({ failure }) => !failure).map(async (each) => each.call('PUBSUB', 'NUMSUB', inbox)),
      );
      return replies.some((reply) => Number((reply as unknown[])[1]) > 0);
    }),
  );
  return clients.filter((_, index) => !isSubscribed[index]);
}

const queues: Check = {
  name: 'queues',
  perServer: async (server, { servers, prefix }) => {
    const scan = await getKeyScan(server, prefix);
    let unsubscribed = await findUnsubscribedClients(scan.queues, server, servers, prefix);
    if (unsubscribed.length > 0) {
      await new Promise((resolve) => setTimeout(resolve, SUBSCRIBE_GRACE_MS));
      const still = await findUnsubscribedClients(scan.queues, server, servers, prefix);
      unsubscribed = unsubscribed.filter((client) => still.includes(client));
    }
    if (unsubscribed.length === 0) return pass(`No unsubscribed waiter found in ${count(scan.queues.length, 'queue')}`);
    return warn(
      `Waiting but not subscribed, so they are skipped: ${keyList(unsubscribed)}`,
      'These processes have died or lost their pub/sub connection. Check their logs.',
    );
  },
};

/** Checks of the keys under the prefix. */
export const KEY_CHECKS: readonly Check[] = [foreign, endless, queues];
