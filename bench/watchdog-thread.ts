// What the watchdog's thread costs a process: `node bench/watchdog-thread.ts [checkout]`, after `npm run build`. It
// starts a private Redis, and compares fresh processes in pairs: the defaults, against `watchdog: 'main'` in this
// checkout or in another built one.
import { execFileSync } from 'node:child_process';
import { root } from '../testkit/run.mjs';
import { startRedis } from '../testkit/servers/index.ts';

const START = `
  import { setTimeout as sleep } from 'node:timers/promises';
  import { createLockClient } from 'nestjs-redis-lock/core';
  const { callers, ...options } = JSON.parse(process.argv[1]);
  await probe(createLockClient(options));
`;

/** Prints its resident memory in MB, after holding a lock for long enough that the thread has loaded. */
const MEMORY = `
  async function probe(locks) {
    console.log(await locks.run('key', () => sleep(3_000).then(() => process.memoryUsage.rss() / 1e6)));
    await locks.close();
  }
`;

/** Prints the CPU time of all its threads per lock in µs, after a warm-up. */
const CPU = `
  async function probe(locks) {
    const count = callers === 1 ? 15_000 : 128_000;
    const caller = async (_, key) => {
      for (let done = 0; done < count / callers; done++) await locks.run('order:' + key, () => undefined);
    };
    await Promise.all(Array.from({ length: callers }, caller));
    const before = process.cpuUsage();
    await Promise.all(Array.from({ length: callers }, caller));
    const { user, system } = process.cpuUsage(before);
    console.log((user + system) / count);
    await locks.close();
  }
`;

const [baseline = root] = process.argv.slice(2);
const server = await startRedis();

const median = (values: number[]) => values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN;

/** @param count of pairs */
function compare(what: string, probe: string, options: object, count: number) {
  const measure = (cwd: string, watchdog?: string) => {
    const all = JSON.stringify({ connection: server.url, ...options, watchdog });
    const args = ['--input-type=module', '--eval', START + probe, all];
    return Number(execFileSync(process.execPath, args, { cwd, encoding: 'utf8' }));
  };
  const pairs = Array.from({ length: count }, () => ({ without: measure(baseline, 'main'), with: measure(root) }));
  const ratios = pairs.map((pair) => pair.with / pair.without);
  const without = median(pairs.map((pair) => pair.without)).toFixed(1);
  const added = median(pairs.map((pair) => pair.with - pair.without)).toFixed(1);
  const [least, ratio, most] = [Math.min(...ratios), median(ratios), Math.max(...ratios)].map((x) => x.toFixed(2));
  process.stdout.write(`${what}: ${without}, and the thread adds ${added}; ratio ${ratio} (${least} to ${most})\n`);
}

try {
  compare('Resident MB', MEMORY, {}, 3);
  compare('Resident MB, once it has connected', MEMORY, { ttl: '9s' }, 3);
  compare('CPU µs per lock, 1 caller', CPU, { callers: 1 }, 7);
  compare('CPU µs per lock, 64 callers', CPU, { callers: 64 }, 7);
} finally {
  await server.stop();
}
