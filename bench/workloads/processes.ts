import { setTimeout as delay } from 'node:timers/promises';
import { Callers, WORK_MS } from '../lib/callers.ts';
import { checkNoOverlap } from '../lib/exclusion.ts';
import { measure, ownCpuMs } from '../lib/measure.ts';
import { waitsOf } from '../lib/numbers.ts';
import { DELAY_MS, startSlowLink } from '../lib/slow-link.ts';
import { permits } from '../competitors/semaphores.ts';
import { readers } from '../competitors/read-write.ts';
import { usualColumns } from '../lib/table.ts';
import type { Workload } from './index.ts';
import { waiting } from './takes.ts';

const count = 4;
const usualCallers = 25;

/** What a process sends back. */
interface Report {
  waits: Float64Array;
  aloneWaits: Float64Array;
  held: Float64Array;
  waiting: Float64Array;
  cpuMs: number;
  failures: number;
}

/**
 * Processes whose callers want one key again and again.
 *
 * @param limit how many permits the lock has
 * @param reach gives the URL under which the processes reach Redis
 * @param callersEach how many callers each process has
 */
function contended(
  about: Pick<Workload, 'name' | 'title' | 'takes' | 'columns' | 'retryMs'>,
  limit = 1,
  reach: (url: string) => Promise<string> = async (url) => url,
  callersEach: number = usualCallers,
): Workload {
  return {
    retryMs: 20,
    ...about,
    run: ({ url, withWorkers, counters, seconds, quick }) =>
      withWorkers(count, async (workers) => {
        await workers.all('started');
        workers.send('url', await reach(url));
        await workers.all('ready');
        workers.send('start');
        const warmUpMs = quick ? 300 : 700;
        await delay(warmUpMs);
        let reports: Report[] = [];
        const result = await measure(counters, async () => {
          workers.send('record');
          await workers.during(1_000 * seconds);
          workers.send('stop');
          reports = (await workers.all('report')) as Report[];
          return {
            ops: reports.reduce((sum, { waits }) => sum + waits.length, 0),
            cpuMs: reports.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
          };
        });
        checkNoOverlap(
          reports.map(({ held }) => held),
          limit,
        );
        const waits = waitsOf(reports.flatMap(({ waits, waiting }) => [...waits, ...waiting]));
        const { p99: aloneP99 } = waitsOf(reports.flatMap(({ aloneWaits }) => [...aloneWaits]));
        const failures = reports.reduce((sum, { failures }) => sum + failures, 0);
        return { ...result, ...waits, aloneP99, failures, testMs: warmUpMs + 1_000 * seconds };
      }),
    async worker({ open }, { send, told }) {
      send('started');
      const callers = new Callers(await open({}, String(await told('url'))), WORK_MS, limit);
      // Otherwise V8 may collect what loading the modules left in the middle of the round, in all processes at once.
      globalThis.gc?.();
      send('ready');
      await told('start');
      callers.start(callersEach, () => 'key');
      await told('record');
      const cpuBefore = ownCpuMs();
      const failed = callers.record(60_000);
      await Promise.race([told('stop'), failed]);
      const cpuMs = ownCpuMs() - cpuBefore;
      const { waits, aloneWaits, waiting, held, failures } = callers;
      const numbers = Object.entries({ waits, aloneWaits, waiting, held });
      const copies = Object.fromEntries(numbers.map(([name, values]) => [name, Float64Array.from(values)]));
      send('report', { ...copies, cpuMs, failures });
    },
  };
}

const where = `${count} processes × ${usualCallers} callers`;

export const processes = contended({
  name: 'processes',
  title: `${where} on one key, held for 1 ms`,
  takes: waiting,
});

export const distantProcesses = contended(
  {
    name: 'distant-processes',
    title: `${where} on one key, held for 1 ms, ${DELAY_MS} ms added to each round trip`,
    takes: waiting,
  },
  1,
  startSlowLink,
);

export const distantWorkers = contended(
  {
    name: 'distant-workers',
    retryMs: 1,
    title: `${count} processes × 1 caller on one key, held for 1 ms, ${DELAY_MS} ms added to each round trip`,
    takes: waiting,
  },
  1,
  startSlowLink,
  1,
);

export const semaphore = contended(
  {
    name: 'semaphore',
    title: `${where} on one semaphore of ${permits} permits, held for 1 ms`,
    takes: ({ group }) => group === 'semaphore',
  },
  permits,
);

export const readWrite = contended(
  {
    name: 'read-write',
    title: `${where} on one key, 95 of 100 read, held for 1 ms`,
    takes: ({ group }) => group === 'read/write',
    columns: [...usualColumns, { title: "writers' p99 wait, ms", figure: 'aloneP99', digits: 3 }],
  },
  readers,
);
