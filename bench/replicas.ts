// What waiting for a replica costs: `node bench/replicas.ts [folder]`, after `npm run build`. It starts a private master
// with two replicas, and compares the default with `replicas: false`, or with the build in the folder that has its `dist`.
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { LockClient } from 'nestjs-redis-lock/core';
import * as own from 'nestjs-redis-lock/core';
import { startRedis } from '../testkit/servers/index.ts';
import { ask } from '../testkit/topologies/ask.ts';
import { diskless, startNodes, stopAll } from '../testkit/topologies/nodes.ts';
import { until } from '../testkit/until.ts';

const ROUNDS = 9;
const ROUND_MS = 500;

const [folder] = process.argv.slice(2);
const baseline: typeof own = folder ? await import(pathToFileURL(resolve(folder, 'dist/esm/core/entry.js')).href) : own;

const master = await startRedis({ args: diskless });
const replicas = await startNodes(2, { args: ['--replicaof', `127.0.0.1 ${master.port}`] });

/** The commands that the master has received from its clients, and its CPU time in µs. */
async function counters() {
  const info = String(await ask(master, 'INFO', 'all'));
  const read = (name: string) => Number(new RegExp(`^${name}([\\d.]+)`, 'm').exec(info)?.[1] ?? 0);
  return {
    commands: read('cmdstat_evalsha:calls=') + read('cmdstat_wait:calls='),
    redisUs: (read('used_cpu_sys:') + read('used_cpu_user:')) * 1e6,
  };
}

/** @param callers each with a key of its own */
async function measure(locks: LockClient, callers: number) {
  const [before, cpu, began] = [await counters(), process.cpuUsage(), performance.now()];
  let count = 0;
  const call = async (caller: number) => {
    while (performance.now() - began < ROUND_MS) await locks.run(`key:${caller}`, () => count++);
  };
  await Promise.all(Array.from({ length: callers }, (_, caller) => call(caller)));
  const [ms, { user, system }, after] = [performance.now() - began, process.cpuUsage(cpu), await counters()];
  return {
    'locks/s': (1_000 * count) / ms,
    'commands/lock': (after.commands - before.commands) / count,
    'client µs/lock': (user + system) / count,
    'master µs/lock': (after.redisUs - before.redisUs) / count,
  };
}

const median = (values: number[]) => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? NaN;

const summarize = (rounds: Record<string, number>[]) =>
  Object.keys(rounds[0] ?? {})
    .map((name) => `${Number(median(rounds.map((round) => round[name] ?? NaN)).toPrecision(3))} ${name}`)
    .join(', ');

try {
  await until('both replicas work', async () => String(await ask(master, 'INFO')).split('state=online').length === 3);
  const options = { connection: master.url, commandTimeout: 10_000, slowWait: Infinity };
  const plain = baseline.createLockClient({ ...options, replicas: false });
  const waiting = own.createLockClient(options);
  for (const callers of [1, 64]) {
    const pairs = [];
    for (let round = -2; round < ROUNDS; round++) {
      const pair = { plain: await measure(plain, callers), waiting: await measure(waiting, callers) };
      if (round >= 0) pairs.push(pair);
    }
    const ratios = pairs.map((pair) => pair.waiting['locks/s'] / pair.plain['locks/s']);
    const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
    process.stdout.write(
      `${callers} at once: ${median(ratios).toFixed(2)} of the plain rate (${range})\n` +
        `  plain:   ${summarize(pairs.map((pair) => pair.plain))}\n` +
        `  default: ${summarize(pairs.map((pair) => pair.waiting))}\n`,
    );
  }
  await Promise.all([plain.close(), waiting.close()]);
} finally {
  await stopAll([master, ...replicas]);
}
