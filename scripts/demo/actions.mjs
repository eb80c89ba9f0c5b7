import { setTimeout as sleep } from 'node:timers/promises';
import { burst } from './burst.mjs';

/** Actions wait this long, so that the node that forwarded one gets its response before it may be killed. */
const answerMs = 200;

/**
 * The actions behind the buttons on the sale's page.
 *
 * @param {import('./sale.mjs').Where} where
 * @param {import('./servers.mjs').Server} redis
 * @param {import('../../testkit/cleanup.mjs').Cleanup} cleanup
 * @param {number} [awayMs] how long a killed node stays down
 * @returns {Record<string, import('./control.mjs').Action>}
 */
export function actions(where, redis, cleanup, awayMs = 5_000) {
  let isBusy = false;
  let isRestarting = false;
  let news = '';
  /** The nodes that were killed, and don't listen again yet. @type {Set<string>} */
  const killed = new Set();

  /** @param {() => Promise<void>} work */
  const later = async (work) => {
    try {
      await sleep(answerMs);
      await work();
    } catch (error) {
      if (!cleanup.started) console.error(error);
    }
  };

  return {
    news: () => news,
    burst(way) {
      if (isBusy) return 'One burst at a time: the last one is not over yet';
      isBusy = true;
      const route = way === 'locked' ? 'locked' : 'queued';
      news = '';
      void later(async () => {
        news = await burst(route, where, cleanup).catch(
          () => 'The burst didn’t start, because no voucher went on sale',
        );
      }).finally(() => (isBusy = false));
      return route === 'queued'
        ? 'Users are arriving: the gate decides in Redis who gets a voucher, and workers save the orders'
        : 'Users are arriving: each request takes a lock and orders in the database';
    },
    kill(name) {
      const node = where.nodes.all.find((each) => each.name === name);
      if (!node) return `There is no ${name} to kill`;
      if (killed.has(name)) return `${name} was already killed, and is about to restart`;
      killed.add(name);
      void later(async () => {
        await node.kill();
        await sleep(awayMs);
        await node.start();
      }).finally(() => killed.delete(name));
      return `${name} was killed without warning, and restarts in ${awayMs / 1_000} s`;
    },
    'restart-redis'() {
      if (!redis.restart) return 'The demo restarts only a Redis that it started, not the one in REDIS_URL';
      if (isRestarting) return 'Redis is already restarting';
      isRestarting = true;
      void later(async () => redis.restart?.()).finally(() => (isRestarting = false));
      return 'Redis was killed and is restarting: locks wait for it, and the queued route also waits for its gate to be rebuilt';
    },
  };
}
