import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { Redis } from 'ioredis';
import { refuseWrites, type Refusal } from '../../testkit/campaign/refusals.ts';
import { until } from '../../testkit/until.ts';
import type { Servers } from './topologies.ts';

/** How long to wait for an expected event on a busy machine, in ms. */
const PATIENCE_MS = 15_000;

/** Outlasts every wait below. */
const ttl = 8 * PATIENCE_MS;

/**
 * Makes all servers refuse writes from just before a payment and a task run finish until the library logs the refusal.
 * The payment and the task use a separate client, because the workers' leases are too short to outlast the refusal.
 *
 * @param library the path of another copy of the library
 * @returns the broken rules
 */
export async function refuseDuringWork(
  { options, nodes }: Pick<Servers, 'options' | 'nodes'>,
  refusal: Refusal,
  library = 'nestjs-redis-lock',
): Promise<string[]> {
  const { createLockClient }: typeof import('nestjs-redis-lock') = await import(library);
  let log = '';
  const logger = { warn: (line: string) => void (log += `${line}\n`) };
  const locks = createLockClient({ ...options, prefix: randomUUID(), commandTimeout: PATIENCE_MS / 3, logger });
  const admins = nodes.map(({ url }) => new Redis(url));
  const broken: string[] = [];
  const expectSoon = async (holds: () => boolean, otherwise: string) =>
    until(otherwise, async () => holds(), PATIENCE_MS).catch(() => broken.push(otherwise));
  const gate = new EventEmitter();
  const work = async () => void (await once(gate, 'end'));
  // Redlock stores neither results nor records.
  const isRecording = !options.nodes;
  try {
    await until('the servers have recovered from the last fault', async () => (await locks.health()).status === 'up');
    const calls = isRecording
      ? [
          locks.idempotent('payment', work, { ttl, wait: PATIENCE_MS }),
          locks.guard('task', work, { ttl, minHold: 0 })(),
        ]
      : [];
    let isSettled = false;
    void Promise.allSettled(calls).then(() => (isSettled = true));
    await until('the work has begun', async () => gate.listenerCount('end') === calls.length);

    const recoveries = await Promise.all(admins.map(async (admin) => refuseWrites(admin, refusal)));
    gate.emit('end');
    void locks.run('new work', () => undefined, { wait: 0 }).catch(() => undefined);
    await expectSoon(() => new RegExp(`REDIS_REFUSING.*${refusal}`).test(log), 'the refusal is not logged');
    if (refusal === 'OOM') await expectSoon(() => isSettled, 'a call hangs while Redis is full');
    await Promise.all(recoveries.map(async (recover) => recover()));
    await expectSoon(() => isSettled, 'a call hangs after the refusal');

    if (isRecording && isSettled) {
      await locks.idempotent('payment', () => broken.push('the payment runs twice'), { wait: PATIENCE_MS });
      const [task] = await locks.listTasks();
      if (!task?.lastSuccess) broken.push('the finished run is not recorded');
    }
    return broken.map((what) => `${refusal}: ${what}`);
  } finally {
    for (const admin of admins) admin.disconnect();
    await locks.close();
  }
}
