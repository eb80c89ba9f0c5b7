import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { inject } from '../../testkit/campaign/inject.ts';
import { clock } from '../../testkit/history/critical-section.ts';
import { FencedCounter } from '../../testkit/history/fenced-counter.ts';
import { startRedis } from '../../testkit/servers/index.ts';
import { ask } from '../../testkit/topologies/ask.ts';
import { natBefore, rotatingUser } from './access.ts';
import { LEASES_MS, LONGEST_LEASE_MS, PLAIN, SHARED } from './locks.ts';
import { refuseDuringWork } from './refusal.ts';
import { contendedOf, leastContended } from './report.ts';
import { at, start } from './topologies.ts';
import { Workers } from './workers.ts';

/** @typedef {import('./topologies.ts').Servers} Servers */

const PROCESSES = 4;
const CALLERS = 5;

/** The longest pause of a process, in ms. It outlasts both a lease and an unconfirmed grant. */
const STOPPED_MS = 3_500;

/** The time limit for a run that a slow machine extends to reach enough acquisitions. @param {number} ms */
const longest = (ms) => Math.max(4 * ms, 90_000);

/** The faults after which a stored result may be gone. */
const LOSES_DATA = new Set(['server restarted empty', 'master killed']);

/** How long leftover keys, such as an abandoned queue, may take to expire, in ms. */
const ENDS_BY_ITSELF_MS = 20_000;

/**
 * Lets processes contend for locks while faults are injected, one after another.
 *
 * @param {Pick<ReturnType<typeof import('./options.ts').readOptions>, 'ms' | 'topology' | 'seed'>} options
 * @param {import('../../testkit/cleanup.ts').Cleanup} cleanup
 * @param {{ library?: string, said?: (line: string) => void }} [more] `library` is the path of another copy of the
 *   library
 * @returns {Promise<import('./report.ts').Run>}
 */
export async function run({ ms, topology, seed }, cleanup, { library, said = () => undefined } = {}) {
  const user = rotatingUser(cleanup);
  const servers = await start[topology](user.serverArgs);
  cleanup.add(servers.stop);
  const nat = await natBefore(servers.nodes, cleanup);
  // The counters that check the locks are on a separate server, which gets no faults.
  const judge = await startRedis();
  cleanup.add(async () => judge.stop());
  const kinds = servers.shares ? { ...PLAIN, ...SHARED } : PLAIN;
  const keys = Object.keys(kinds);
  const prefix = `chaos-${randomBytes(4).toString('hex')}`;
  const workers = new Workers(PROCESSES, {
    routes: [servers.options, servers.behind(nat.natMap)],
    credentialsFile: user.credentialsFile,
    counterUrl: judge.url,
    prefix,
    keys,
    kinds,
    callers: CALLERS,
    ttls: LEASES_MS,
    fair: servers.shares ? 0.2 : 0,
    together: 0.1,
    payments: servers.shares ? 0.25 : 0,
    seed,
    library,
  });
  cleanup.add(() => workers.kill());
  await workers.untilAllWork();

  /** @type {string[]} */
  const mishandled = [];
  let refusedMs = 0;
  /** @type {Record<string, import('../../testkit/campaign/inject.ts').Fault>} */
  const faults = {
    ...servers.faults,
    'connections forgotten': nat.forget,
    'password rotated': async (pick) => user.rotate(servers.nodes, pick < 0.7),
    'process stopped': (pick, share) => workers.stop(pick, 100 + share * STOPPED_MS),
    'event loop blocked': (pick, share) => workers.block(pick, (0.5 + 2.5 * share) * LONGEST_LEASE_MS),
    'process killed': async (pick) => workers.replace(pick),
    'writes refused': async (pick) => {
      const began = clock();
      mishandled.push(...(await refuseDuringWork(servers, at(servers.refusals, pick), library)));
      refusedMs += clock() - began;
    },
  };
  /** @type {import('../../testkit/history/payments.ts').Span[]} */
  const losses = [];
  for (const [name, fault] of Object.entries(faults)) {
    if (!LOSES_DATA.has(name)) continue;
    faults[name] = async (pick, share) => {
      const from = clock();
      await fault(pick, share);
      losses.push({ from, until: clock() });
    };
  }
  said(`   0.0 s  (${clock().toFixed(0)} ms on the clock of the holds)`);
  const isOver = (/** @type {number} */ elapsed) =>
    elapsed >= ms && (elapsed >= longest(ms) || contendedOf(workers.holds) >= leastContended(ms));
  const injected = await inject(faults, { seed, isOver, said });
  await workers.untilAllRecover();
  await workers.finish();
  return {
    holds: workers.holds,
    paid: servers.shares ? workers.paid : undefined,
    losses,
    counters: await valuesOf(judge.url, keys),
    faults: injected.faults,
    ms: injected.ms - refusedMs,
    mishandled,
    asked: ms,
    leftovers: await leftoversOf(servers, prefix),
    crashes: workers.crashes,
  };
}

/**
 * @param {string} url
 * @param {readonly string[]} keys
 */
async function valuesOf(url, keys) {
  const counter = new FencedCounter(url);
  const values = await Promise.all(keys.map(async (key) => /** @type {const} */ ([key, await counter.value(key)])));
  counter.close();
  return Object.fromEntries(values);
}

/**
 * Waits for leftover keys to expire, then lists those that remain, except the fencing counters.
 *
 * @param {Servers} servers
 * @param {string} prefix
 */
async function leftoversOf({ nodes }, prefix) {
  const deadline = performance.now() + ENDS_BY_ITSELF_MS;
  for (;;) {
    const names = await Promise.all(nodes.map(async (node) => ask(node, 'KEYS', `${prefix}:*`)));
    const left = /** @type {string[]} */ (names.flat()).filter((name) => !name.startsWith(`${prefix}:fence`));
    if (left.length === 0 || performance.now() > deadline) return [...new Set(left)];
    await sleep(200);
  }
}
