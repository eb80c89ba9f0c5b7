import { setTimeout as sleep } from 'node:timers/promises';
import type { Cleanup } from '../../testkit/cleanup.ts';
import { burst } from './burst.ts';
import type { Action, Control } from './control.ts';
import type { Where } from './sale.ts';
import type { Server } from './servers.ts';

/** Actions wait this long, so that the node that forwarded one gets its response before it may be killed. */
const answerMs = 200;

/**
 * The actions behind the buttons on the sale's page. Each tells all viewers when it begins, and how it ends.
 *
 * @param awayMs how long a killed node stays down
 */
export function actions(
  control: Control,
  where: Where,
  redis: Server,
  cleanup: Cleanup,
  awayMs = 5_000,
): Record<string, Action> {
  /** The names of what an action is working on: the burst, Redis or a node. */
  const busy = new Set<string>();

  /**
   * @param messages `refused` is for a subject that is busy
   * @param work returns how it has ended
   * @returns the reply to the click
   */
  function begin(
    subject: string,
    { began, failed, refused }: { began: string; failed: string; refused: string },
    work: () => Promise<string>,
  ): string {
    if (busy.has(subject)) return refused;
    busy.add(subject);
    void sleep(answerMs)
      .then(work)
      .catch((error: Error) => {
        if (!cleanup.started) console.error(`${failed}: ${error.message}`);
        return `${failed}: the demo’s terminal says why`;
      })
      .then((ended) => {
        busy.delete(subject);
        control.tell(ended);
      });
    return control.tell(began);
  }

  return {
    burst(way) {
      const route = way === 'locked' ? 'locked' : 'queued';
      const messages = {
        began:
          route === 'queued'
            ? 'Users are arriving: the gate decides in Redis who gets a voucher, and workers save the orders'
            : 'Users are arriving: each request takes a lock and orders in the database',
        failed: 'The burst didn’t start, because no voucher went on sale',
        refused: 'One burst at a time: the last one is not over yet',
      };
      return begin('burst', messages, () => burst(route, where, cleanup, (message) => control.tell(message)));
    },
    kill(name) {
      const node = where.nodes.all.find((each) => each.name === name);
      if (!node) return `There is no ${name} to kill`;
      const messages = {
        began: `${name} was killed without warning, and restarts in ${awayMs / 1_000} s`,
        failed: `${name} didn’t restart`,
        refused: `${name} was already killed, and is about to restart`,
      };
      return begin(name, messages, async () => {
        await node.kill();
        await sleep(awayMs);
        await node.start();
        return `${name} has restarted`;
      });
    },
    'restart-redis'() {
      if (!redis.restart) return 'The demo restarts only a Redis that it started, not the one in REDIS_URL';
      const messages = {
        began: 'Redis was killed without warning, and restarts at once',
        failed: 'Redis didn’t restart',
        refused: 'Redis is already restarting',
      };
      return begin('Redis', messages, async () => {
        await redis.restart?.();
        return 'Redis has restarted';
      });
    },
  };
}
