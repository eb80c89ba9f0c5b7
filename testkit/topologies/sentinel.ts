import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findRedisServer } from '../servers/find-binary.mjs';
import { startRedis, type RedisServer } from '../servers/redis-server.ts';
import { ServerProcess, startServer } from '../servers/server-process.ts';
import { until } from '../until.ts';
import { all, ask, askPatiently, isInSync } from './ask.ts';
import { diskless, stopAll, together } from './nodes.ts';

const name = 'locks';

/** A private Redis Sentinel. It saves its state in its config file, so the state survives `restart`. */
class SentinelServer extends ServerProcess {
  #program;
  #file;

  /** @param watches lines for the config file */
  constructor(program: string, port: number, watches: string[]) {
    super(port);
    this.#program = program;
    this.#file = join(this.directory, 'sentinel.conf');
    const lines = [`port ${port}`, 'bind 127.0.0.1', 'daemonize no', `dir ${this.directory}`, ...watches, ''];
    writeFileSync(this.#file, lines.join('\n'));
  }

  override command() {
    return { program: this.#program, args: [this.#file, '--sentinel'], ready: /Sentinel ID is/ };
  }

  /** The port of the master that this Sentinel reports. */
  async masterPort() {
    const [, port] = (await ask(this, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name)) as string[];
    return Number(port);
  }

  async knowsAll(replicas: number, sentinels: number) {
    const master = fields(await ask(this, 'SENTINEL', 'MASTER', name));
    // A Sentinel hears of another before it connects to it. Until then, clients skip the other as `disconnected`.
    const others = ((await ask(this, 'SENTINEL', 'SENTINELS', name)) as unknown[]).map(fields);
    const connected = others.filter((one) => one.flags === 'sentinel');
    if (master.flags !== 'master' || connected.length !== sentinels - 1) return false;
    const known = ((await ask(this, 'SENTINEL', 'REPLICAS', name)) as unknown[]).map(fields);
    const healthy = known.filter((one) => one.flags === 'slave' && one['master-link-status'] === 'ok');
    return healthy.length === replicas;
  }
}

function fields(reply: unknown) {
  const flat = reply as string[];
  return Object.fromEntries(flat.flatMap((field, i) => (i % 2 === 0 ? [[field, flat[i + 1] ?? '']] : [])));
}

/** A master with replicas, and sentinels that watch them. */
export class SentinelGroup {
  nodes: RedisServer[];
  sentinels: SentinelServer[];
  /** ioredis' options. */
  connection;

  /** @param nodes the data servers: the initial master, then the replicas */
  constructor(nodes: RedisServer[], sentinels: SentinelServer[]) {
    this.nodes = nodes;
    this.sentinels = sentinels;
    this.connection = { sentinels: sentinels.map(({ port }) => ({ host: '127.0.0.1', port })), name };
  }

  #ports() {
    return this.sentinels.filter(({ pid }) => pid !== undefined).map((sentinel) => sentinel.masterPort());
  }

  /** The master, according to the first Sentinel that replies. */
  async currentMaster() {
    const port = await Promise.any(this.#ports());
    const master = this.nodes.find((node) => node.port === port);
    if (!master) throw new Error(`The sentinels name a master that is none of ours: port ${port}`);
    return master;
  }

  /** The ports of all servers that any Sentinel reports as master. */
  async namedMasters() {
    return new Set(await Promise.all(this.#ports()));
  }

  /** Waits until all replicas are in sync, and every Sentinel knows them and the other Sentinels. */
  async untilSettled() {
    const { nodes, sentinels } = this;
    await until('every sentinel knows all others', async () => {
      const master = await this.currentMaster();
      const areInSync = await all(nodes, async (node) => node === master || isInSync(node));
      return areInSync && all(sentinels, (sentinel) => sentinel.knowsAll(nodes.length - 1, sentinels.length));
    });
  }

  /** Starts a manual failover, as soon as the first Sentinel knows a replica to promote. */
  async failOver() {
    const leader = this.sentinels[0] as SentinelServer;
    await until('a failover starts', async () => (await askPatiently(leader, 'SENTINEL', 'FAILOVER', name)) === 'OK');
  }

  stop = () => stopAll([...this.sentinels, ...this.nodes]);

  [Symbol.asyncDispose]() {
    return this.stop();
  }
}

/**
 * Starts a master with replicas, and sentinels that replace it within seconds when it is gone. Returns when the
 * replicas are in sync and every sentinel knows them and the other sentinels.
 */
export async function startSentinelGroup(
  options: {
    replicas?: number;
    sentinels?: number;
    /** How long the master must be unreachable before it is replaced. */
    downAfterMs?: number;
    /** Of the data servers. */
    args?: string[];
    /** Of all servers, such as `findValkeyServer()`. */
    program?: string;
  } = {},
) {
  const { replicas: replicaCount = 2, sentinels: sentinelCount = 3, downAfterMs = 1_000 } = options;
  const { args = [], program = findRedisServer() } = options;
  if (!program) throw new Error('There is no redis-server here: run npm run setup');
  const started: ServerProcess[] = [];
  try {
    const master = await startRedis({ program, args: [...diskless, ...args] });
    started.push(master);
    const follow = ['--replicaof', '127.0.0.1', String(master.port), ...diskless, ...args];
    const replicas = await together(Array.from({ length: replicaCount }, () => startRedis({ program, args: follow })));
    started.push(...replicas);
    await until('the replicas are in sync', () => all(replicas, isInSync));

    const watches = [
      `sentinel monitor ${name} 127.0.0.1 ${master.port} ${Math.floor(sentinelCount / 2) + 1}`,
      `sentinel down-after-milliseconds ${name} ${downAfterMs}`,
      `sentinel failover-timeout ${name} 5000`,
    ];
    const create = (port: number) => new SentinelServer(program, port, watches);
    const sentinels = await together(Array.from({ length: sentinelCount }, () => startServer(create)));
    started.push(...sentinels);
    const group = new SentinelGroup([master, ...replicas], sentinels);
    await group.untilSettled();
    return group;
  } catch (error) {
    await stopAll(started);
    throw error;
  }
}
