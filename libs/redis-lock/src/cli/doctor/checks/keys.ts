import { UNSEEN, clientOf } from '../../../store/layout.js';
import { inboxPrefix } from '../../../store/redis/physical-key.js';
import { printable } from '../../output/printable.js';
import { count, fail, pass, warn, type Check } from '../check.js';
import { surveyOf, type Survey } from '../probes/survey.js';
import type { Server } from '../server.js';

/** How many keys a line names. */
const NAMED = 3;

/** How long a client that has just begun to wait may take to listen, in ms. */
const SUBSCRIBES_MS = 1_000;

function named(keys: readonly string[]): string {
  const more = keys.length > NAMED ? ` and ${keys.length - NAMED} more` : '';
  return keys.slice(0, NAMED).map(printable).join(', ') + more;
}

const scope = ({ seen, isComplete }: Survey): string => `${isComplete ? '' : 'the first '}${count(seen, 'key')}`;

const foreign: Check = {
  name: 'other data',
  each: async (server, { prefix }) => {
    const survey = await surveyOf(server, prefix);
    if (survey.foreign.length === 0) return pass(`None among ${scope(survey)} under ${prefix}:`);
    return warn(
      `Not written by this library: ${named(survey.foreign)}`,
      'Delete it, or give the locks a "prefix" that nothing else uses.',
    );
  },
};

const endless: Check = {
  name: 'endless locks',
  each: async (server, { prefix }) => {
    const survey = await surveyOf(server, prefix);
    if (survey.endless.length === 0) return pass('Every lock has an expiry');
    return fail(
      `No expiry, so they can never be acquired: ${named(survey.endless)}`,
      'DEL them, and find out who runs PERSIST.',
    );
  },
};

/** The clients in some queues that don't listen to their inbox at any of the servers. */
async function deafClients(queues: readonly string[], server: Server, all: readonly Server[], prefix: string) {
  const members = await Promise.all(queues.map(async (queue) => server.call('ZRANGE', queue, 0, 99)));
  const waiting = (members.flat() as string[]).filter((member) => !member.endsWith(UNSEEN)).map(clientOf);
  const clients = [...new Set(waiting)];
  const heard = await Promise.all(
    clients.map(async (client) => {
      const inbox = inboxPrefix(prefix) + client;
      const answers = await Promise.all(
        all.filter(({ failure }) => !failure).map(async (each) => each.call('PUBSUB', 'NUMSUB', inbox)),
      );
      return answers.some((answer) => Number((answer as unknown[])[1]) > 0);
    }),
  );
  return clients.filter((_, index) => !heard[index]);
}

const queues: Check = {
  name: 'queues',
  each: async (server, { servers, prefix }) => {
    const survey = await surveyOf(server, prefix);
    let deaf = await deafClients(survey.queues, server, servers, prefix);
    if (deaf.length > 0) {
      await new Promise((resolve) => setTimeout(resolve, SUBSCRIBES_MS));
      const still = await deafClients(survey.queues, server, servers, prefix);
      deaf = deaf.filter((client) => still.includes(client));
    }
    if (deaf.length === 0) return pass(`All waiters in ${count(survey.queues.length, 'queue')} are subscribed`);
    return warn(
      `Waiting but not subscribed, so they are skipped: ${named(deaf)}`,
      'These processes have died or lost their pub/sub connection. Check their logs.',
    );
  },
};

/** What is stored under the prefix. */
export const KEY_CHECKS: readonly Check[] = [foreign, endless, queues];
