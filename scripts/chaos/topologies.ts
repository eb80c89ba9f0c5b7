import { setTimeout as sleep } from 'node:timers/promises';
import type { LockClientOptions } from 'nestjs-redis-lock';
import type { Fault } from '../../testkit/campaign/inject.ts';
import { REFUSALS, type Refusal } from '../../testkit/campaign/refusals.ts';
import { findFaketime, startRedis } from '../../testkit/servers/index.ts';
import type { RedisServer } from '../../testkit/servers/redis-server.ts';
import { ask, isInSync } from '../../testkit/topologies/ask.ts';
import { startCluster, startSentinelGroup } from '../../testkit/topologies/index.ts';
import { stopAll, together } from '../../testkit/topologies/nodes.ts';
import { until } from '../../testkit/until.ts';
import { LONGEST_LEASE_MS, PLAIN, SHARED } from './locks.ts';
import type { Topology } from './options.ts';

export interface Servers {
  /** The client options that connect to these servers. */
  options: LockClientOptions;
  /** The same options, through a NAT. */
  behind: (natMap: Record<string, { host: string; port: number }>) => Servers['options'];
  /** All servers that may store locks. */
  nodes: readonly RedisServer[];
  /** A fault's promise settles when the fault is over. */
  faults: Record<string, Fault>;
  /** The refusals that cause no failover. */
  refusals: readonly Refusal[];
  /** Whether the topology supports semaphores, read/write locks and idempotent calls. */
  shares: boolean;
  stop: () => Promise<void>;
}

/**
 * After this time, no client still relies on a lock that the server has lost. An unconfirmed grant lasts three seconds.
 */
const FORGOTTEN_AFTER_MS = 3_300;

/** Exceeds the longest lease plus clock drift. That is enough, because Redlock has no unconfirmed grants. */
const REDLOCK_FORGOTTEN_AFTER_MS = LONGEST_LEASE_MS + 300;

/** The longest hang of a master. Sentinel and Cluster take longer than this to declare it down. */
const HANGS_MS = 800;

/**
 * How long Sentinels wait before declaring a master down. It must be well above `HANGS_MS`, or on a busy machine they
 * replace a master that only hung, and two masters grant locks until the old one is demoted.
 */
const DOWN_AFTER_MS = 2_500;

/** By this time after a fault, every process listens to every Sentinel again, in ms. */
const LISTENING_AFTER_MS = 2_000;

/** Short enough that the library checks idle connections between two faults, in ms. */
const keepAlive = 1_000;

export const start: Record<Topology, (args: string[]) => Promise<Servers>> = { single, sentinel, cluster, redlock };

/** @param pick from 0 to 1 */
export function at<T>(items: readonly T[], pick: number) {
  return items[Math.floor(pick * items.length)] as T;
}

/** The faults that apply to every topology. */
function common(nodes: readonly RedisServer[]): Record<string, Fault> {
  return {
    'connections broken': async (pick) => {
      const type = pick < 0.5 ? 'normal' : 'pubsub';
      await toAll(nodes, 'CLIENT', 'KILL', 'TYPE', type);
    },
    'scripts forgotten': async () => toAll(nodes, 'SCRIPT', 'FLUSH'),
  };
}

/** Sends a command to all servers and ignores failures. */
async function toAll(nodes: readonly RedisServer[], ...command: string[]) {
  await Promise.allSettled(nodes.map(async (node) => ask(node, ...command)));
}

async function hang(server: RedisServer, ms: number) {
  server.pause();
  await sleep(ms);
  server.resume();
}

async function forget(servers: readonly RedisServer[], ms: number) {
  await Promise.all(servers.map(async (server) => server.kill()));
  await sleep(ms);
  await Promise.all(servers.map(async (server) => server.start()));
}

/** @param args for each server */
async function single(args: string[]): Promise<Servers> {
  const server = await startRedis({ args });
  return {
    options: { connection: server.url },
    behind: (natMap) => ({ connection: { ...Object.values(natMap)[0], keepAlive } }),
    nodes: [server],
    refusals: REFUSALS,
    shares: true,
    faults: {
      ...common([server]),
      'server hangs': async (_, share) => hang(server, 100 + share * 2_000),
      'server restarted empty': async () => forget([server], FORGOTTEN_AFTER_MS),
    },
    stop: async () => server.stop(),
  };
}

/** @param args for each server */
async function sentinel(args: string[]): Promise<Servers> {
  const group = await startSentinelGroup({ downAfterMs: DOWN_AFTER_MS, args });
  const { nodes, connection } = group;
  /** Whether the group has a master and at least one replica in sync. */
  const isWhole = async () => {
    const master = await group.currentMaster();
    const others = nodes.filter((node) => node !== master);
    const synced = await Promise.allSettled(others.map(isInSync));
    return synced.some((one) => one.status === 'fulfilled' && one.value);
  };
  const untilReplaced = async (master: RedisServer) =>
    until('all Sentinels name another master', async () => !(await group.namedMasters()).has(master.port));
  /** The Sentinels take long to demote an old master, and until then locks wait for no replica. */
  const mayDemote = async (master: RedisServer, pick: number) => {
    if (pick < 0.75) await toAll([master], 'REPLICAOF', '127.0.0.1', String((await group.currentMaster()).port));
  };
  return {
    options: { connection },
    behind: (natMap) => ({ connection: { ...connection, natMap, keepAlive } }),
    nodes,
    refusals: ['OOM', 'NOREPLICAS'],
    shares: true,
    faults: {
      ...common(nodes),
      'master hangs': async (_, share) => hang(await group.currentMaster(), 50 + share * (HANGS_MS - 50)),
      'master killed': async (pick) => {
        await until('a replica is in sync', isWhole);
        const master = await group.currentMaster();
        await master.kill();
        // Wait for the failover, or the Sentinels treat the restarted server as master.
        await untilReplaced(master);
        await master.start();
        await mayDemote(master, pick);
      },
      'planned failover': async (pick) => {
        await Promise.all([group.untilSettled(), sleep(LISTENING_AFTER_MS)]);
        const master = await group.currentMaster();
        await group.failOver();
        await untilReplaced(master);
        await mayDemote(master, pick);
      },
      'Sentinel restarted': async (pick) => at(group.sentinels, pick).restart(),
      'replica killed': async (pick) => {
        const master = await group.currentMaster();
        const replica = at(
          nodes.filter((node) => node !== master),
          pick,
        );
        await replica.restart();
        await until('a replica is in sync', isWhole);
      },
    },
    stop: group.stop,
  };
}

/** @param args for each server */
async function cluster(args: string[]): Promise<Servers> {
  const made = await startCluster({ args });
  const { nodes, seeds } = made;
  const slotCount = 16_384;
  const masterAt = (pick: number) => made.masterOf(Math.floor(pick * slotCount));
  const slotOf = async (key: string) => Number(await ask(nodes[0] as RedisServer, 'CLUSTER', 'KEYSLOT', key));
  const isWhole = async () => {
    const infos = await Promise.all(nodes.map(async (node) => String(await ask(node, 'CLUSTER', 'INFO'))));
    const masters = await Promise.all([0, 0.5, 0.99].map(masterAt));
    const replicas = await Promise.all(masters.map((master) => made.replicaOf(master)));
    const synced = await Promise.all(replicas.map(isInSync));
    return infos.every((info) => info.includes('cluster_state:ok')) && synced.every(Boolean);
  };
  const untilWhole = () => until('the cluster is whole', isWhole);
  return {
    options: { connection: { cluster: seeds } },
    behind: (natMap) => ({ connection: { cluster: seeds, options: { natMap, redisOptions: { keepAlive } } } }),
    nodes,
    refusals: ['OOM', 'NOREPLICAS'],
    shares: true,
    faults: {
      ...common(nodes),
      'master hangs': async (pick, share) => hang(await masterAt(pick), 50 + share * (HANGS_MS - 50)),
      'slot moved': async (pick, share) => {
        await untilWhole();
        const slot = await slotOf(at(Object.keys({ ...PLAIN, ...SHARED }), pick));
        const from = await made.masterOf(slot);
        const masters = await Promise.all([0, 0.5, 0.99].map(masterAt));
        const others = masters.filter((master) => master !== from);
        await made.moveSlot(slot, at(others, share));
      },
      'replica takes over': async (pick) => {
        await untilWhole();
        await made.failover(await made.replicaOf(await masterAt(pick)));
      },
      'master killed': async (pick) => {
        await untilWhole();
        const slot = Math.floor(pick * slotCount);
        const master = await made.masterOf(slot);
        await master.kill();
        await until('a replica has taken over', async () => (await made.masterOf(slot)) !== master);
        await master.start();
      },
    },
    stop: async () => made.stop(),
  };
}

/** @param args for each server */
async function redlock(args: string[]): Promise<Servers> {
  // If faketime is available, skew one server's clock.
  const off = findFaketime() ? ['+30s'] : [];
  const clocks = [...off, ...Array.from({ length: 5 - off.length }, () => undefined)];
  const nodes = await together(clocks.map(async (clockOffset) => startRedis({ clockOffset, args })));
  return {
    options: { nodes: nodes.map(({ url }) => url) },
    behind: (natMap) => ({ nodes: Object.values(natMap).map((address) => ({ ...address, keepAlive })) }),
    nodes,
    refusals: REFUSALS,
    shares: false,
    faults: {
      ...common(nodes),
      'node hangs': async (pick, share) => hang(at(nodes, pick), 50 + share * 2_000),
      'node restarted empty': async (pick) => forget([at(nodes, pick)], REDLOCK_FORGOTTEN_AFTER_MS),
      'two nodes restarted empty': async (pick) => {
        const first = Math.floor(pick * nodes.length);
        const two = [nodes[first], nodes[(first + 1) % nodes.length]];
        await forget(two as RedisServer[], REDLOCK_FORGOTTEN_AFTER_MS);
      },
    },
    stop: () => stopAll(nodes),
  };
}
