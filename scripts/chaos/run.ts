import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { inject, type Fault } from '../../testkit/campaign/inject.ts';
import type { Cleanup } from '../../testkit/cleanup.ts';
import { clock } from '../../testkit/history/critical-section.ts';
import { FencedCounter } from '../../testkit/history/fenced-counter.ts';
import type { Span } from '../../testkit/history/payments.ts';
import { startRedis } from '../../testkit/servers/index.ts';
import { ask } from '../../testkit/topologies/ask.ts';
import { natBefore, rotatingUser } from './access.ts';
import { LEASES_MS, LONGEST_LEASE_MS, PLAIN, SHARED } from './locks.ts';
import type { readOptions } from './options.ts';
import { refuseDuringWork } from './refusal.ts';
import { contendedOf, leastContended, type Run } from './report.ts';
import { at, start, type Servers } from './topologies.ts';
import { Workers } from './workers.ts';

const PROCESSES = 4;
const CALLERS = 5;

/** The longest pause of a process, in ms. It outlasts both a lease and an unconfirmed grant. */
const STOPPED_MS = 3_500;

/** The time limit for a run that a slow machine extends to reach enough acquisitions. */
const longest = (ms: number) => Math.max(4 * ms, 90_000);

/** The faults after which a stored result may be gone. */
const LOSES_DATA = new Set(['server restarted empty', 'master killed']);

/** How long leftover keys, such as an abandoned queue, may take to expire, in ms. */
const ENDS_BY_ITSELF_MS = 20_000;

/**
 * Lets processes contend for locks while faults are injected, one after another.
 *
 * @param more `library` is the path of another copy of the library
 */
export async function run(
  { ms, topology, seed }: Pick<ReturnType<typeof readOptions>, 'ms' | 'topology' | 'seed'>,
  cleanup: Cleanup,
  { library, said = () => undefined }: { library?: string; said?: (line: string) => void } = {},
): Promise<Run> {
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

  const mishandled: string[] = [];
  let refusedMs = 0;
  const faults: Record<string, Fault> = {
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
  const losses: Span[] = [];
  for (const [name, fault] of Object.entries(faults)) {
    if (!LOSES_DATA.has(name)) continue;
    faults[name] = async (pick, share) => {
      const from = clock();
      await fault(pick, share);
      losses.push({ from, until: clock() });
    };
  }
  said(`   0.0 s  (${clock().toFixed(0)} ms on the clock of the holds)`);
  const isOver = (elapsed: number) =>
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

async function valuesOf(url: string, keys: readonly string[]) {
  const counter = new FencedCounter(url);
  const values = await Promise.all(keys.map(async (key) => [key, await counter.value(key)] as const));
  counter.close();
  return Object.fromEntries(values);
}

/** Waits for leftover keys to expire, then lists those that remain, except the fencing counters. */
async function leftoversOf({ nodes }: Servers, prefix: string) {
  const deadline = performance.now() + ENDS_BY_ITSELF_MS;
  for (;;) {
    const names = await Promise.all(nodes.map(async (node) => ask(node, 'KEYS', `${prefix}:*`)));
    const left = (names.flat() as string[]).filter((name) => !name.startsWith(`${prefix}:fence`));
    if (left.length === 0 || performance.now() > deadline) return [...new Set(left)];
    await sleep(200);
  }
}
