import { LockLostError, LockTimeoutError, type LockClient } from 'nestjs-redis-lock/core';
import { outcomeOf } from '../../../support/fixtures/memory-fixture.js';
import { openInboxes } from '../../../support/inspecting/queue.js';
import type { VirtualFixture } from '../../../support/virtual/virtual-fixture.js';
import { ARRIVALS, FAULTS, LOCKS, TURN_MS, type Call, type Workload } from './workloads.js';

/** How many callers wait for each key, if there are many keys. */
const SHORT_QUEUE = 5;

export interface Cost {
  /** How often a server got each script or command, divided by the number of calls. */
  perCall: Record<string, number>;
  subscriptions: number;
}

/** Runs a workload in a new world, where about `waiters` callers wait, and twice as many calls are made. */
export async function runWorkload(fixture: VirtualFixture, workload: Workload, waiters: number): Promise<Cost> {
  await fixture.clear();
  fixture.start();
  const holder = fixture.client();
  const clients = Array.from({ length: workload.processes }, () => fixture.client());
  const clientOf = (n: number): LockClient => clients[n % clients.length]!;
  await openInboxes(fixture, holder, ...clients);
  await holder.acquire('elsewhere', { ttl: '1h' });
  // Each fair caller has its own place in Redis, and so polls for itself. Redlock has none.
  for (let n = 0; workload.bystanders && n < waiters; n++)
    outcomeOf(clientOf(n).acquire('elsewhere', { fair: fixture.backend !== 'redlock', wait: '1h' }));
  await fixture.sleep(10);

  const size = workload.manyKeys ? SHORT_QUEUE : waiters;
  const injectSoon = async (): Promise<void> =>
    fixture.sleep((size * TURN_MS) / 3).then(() => FAULTS[workload.fault].inject(fixture, clients));
  const callersOf = async (key: number): Promise<void> => {
    const calls: Promise<void>[] = [];
    for (let n = 0; n < 2 * size; n++) {
      calls.push(call(clientOf(n), `order-${key}`, n));
      const gapMs = ARRIVALS[workload.arrival](n, size);
      if (gapMs > 0) await fixture.sleep(gapMs);
      if (key === 0 && n === size) calls.push(injectSoon());
    }
    await Promise.all(calls);
  };

  async function call(client: LockClient, key: string, n: number): Promise<void> {
    const { isList, isIdempotent, ...options }: Call = LOCKS[workload.lock](n, size);
    const heldMs = TURN_MS * (typeof options.permits === 'number' ? options.permits : 1);
    const [workMs, minHold] = workload.minHold ? [heldMs / 4, heldMs] : [heldMs, 0];
    const work = async (): Promise<void> => fixture.sleep(workMs);
    const mayTimeOut = workload.arrival === 'callers that time out';
    const limits = { ttl: '1h', wait: mayTimeOut ? (size * TURN_MS) / 2 : '1h' } as const;
    try {
      if (isIdempotent) await client.idempotent(key, work, limits);
      else await client.run(isList ? [key, `${key}-stock`] : key, work, { ...options, ...limits, minHold });
    } catch (error) {
      if (error instanceof LockTimeoutError && mayTimeOut) return;
      if (error instanceof LockLostError && workload.fault === 'a loss of data') return;
      throw error;
    }
  }

  const log = await fixture.commandLog();
  await Promise.all(Array.from({ length: waiters / size }, async (_, key) => callersOf(key)));
  const counts = await log.tally();
  const perCall = Object.fromEntries(Object.entries(counts).map(([name, count]) => [name, count / (2 * waiters)]));
  return { perCall, subscriptions: counts['subscribe'] ?? 0 };
}
