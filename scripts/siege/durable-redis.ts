import { rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { startRedis } from '../../testkit/servers/index.ts';
import type { RedisServer } from '../../testkit/servers/redis-server.ts';
import { ask } from '../../testkit/topologies/ask.ts';
import type { Fsync } from './options.ts';

const FOLDER = 'appendonlydir';
const FILE = join(FOLDER, 'appendonly.aof.1.incr.aof');

/** The age of the last fsync when the power fails, in ms. With `everysec`, it can be a second. */
const UNSYNCED_MS = 1_000;

/** The longest time needed to read the reservations and kill the server, in ms. */
const LAST_WORDS_MS = 5_000;

/** A loss of data in Redis. */
export interface Loss {
  /** From `performance.now()`. */
  at: number;
  /** The lost orders: accepted, but not yet persisted or refused. */
  orders: readonly string[];
}

/** A Redis server that persists to disk, with methods that make it lose data. */
export class DurableRedis {
  losses: Loss[] = [];
  server: RedisServer;
  /** Samples of the append-only file's size, newest last. */
  #sizes: { at: number; size: number }[] = [];
  #measuring = setInterval(() => this.#measure(), 50);
  #reservations;

  /** @param reservations the key that stores the pending reservations */
  constructor(server: RedisServer, reservations: string) {
    this.server = server;
    this.#reservations = reservations;
  }

  /** @param reservations see the constructor */
  static async start(fsync: Fsync, reservations: string) {
    // Disable rewrites, so that there is only one append-only file to truncate.
    const args = ['--appendonly', 'yes', '--appendfsync', fsync, '--auto-aof-rewrite-percentage', '0'];
    return new DurableRedis(await startRedis({ args }), reservations);
  }

  async stop() {
    clearInterval(this.#measuring);
    await this.server.stop();
  }

  /** Restarts Redis without data loss: the operating system keeps what Redis has written, synced or not. */
  async restart() {
    await this.server.restart();
  }

  async restartEmpty() {
    const orders = await this.#killWithLastWords();
    this.losses.push({ at: performance.now(), orders });
    rmSync(join(this.server.directory, FOLDER), { recursive: true });
    await this.server.start();
  }

  /** Simulates a power failure, which loses all writes that weren't synced to disk. */
  async cutPower() {
    const orders = await this.#killWithLastWords();
    const at = performance.now();
    const synced = this.#sizes.findLast((size) => size.at <= at - UNSYNCED_MS) ?? { at: 0, size: 0 };
    truncateSync(join(this.server.directory, FILE), synced.size);
    this.#sizes = [synced];
    await this.server.start();
    const kept = new Set(await this.#reserved());
    this.losses.push({ at, orders: orders.filter((order) => !kept.has(order)) });
  }

  /** Reads the reservations and kills the server. Pauses writes first, so that no order is accepted in between. */
  async #killWithLastWords() {
    await ask(this.server, 'CLIENT', 'PAUSE', LAST_WORDS_MS, 'WRITE');
    const orders = await this.#reserved();
    await this.server.kill();
    return orders;
  }

  async #reserved() {
    return (await ask(this.server, 'ZRANGE', this.#reservations, 0, -1)) as string[];
  }

  #measure() {
    const { size } = statSync(join(this.server.directory, FILE), { throwIfNoEntry: false }) ?? { size: 0 };
    this.#sizes = [...this.#sizes.slice(-100), { at: performance.now(), size }];
  }
}
