import { clockOffsetEnv, forgetSharedClock } from './clock-offset.ts';
import { findRedisServer } from './find-binary.mjs';
import { ServerProcess, startServer } from './server-process.ts';

/** A private Redis (or Valkey) without persistence. */
export class RedisServer extends ServerProcess {
  #program;
  #args;
  #clockOffset;

  constructor(program: string, port: number, args: string[], clockOffset?: string) {
    super(port);
    this.#program = program;
    this.#args = args;
    this.#clockOffset = clockOffset;
  }

  get url() {
    return `redis://127.0.0.1:${this.port}`;
  }

  override command() {
    const own = `--port ${this.port} --bind 127.0.0.1 --appendonly no --daemonize no --maxmemory-policy noeviction`;
    return {
      program: this.#program,
      args: [...own.split(' '), '--save', '', ...this.#args],
      ready: /Ready to accept connections/,
      env: this.#clockOffset === undefined ? undefined : clockOffsetEnv(this.#clockOffset),
    };
  }

  override async start() {
    await super.start();
    if (this.#clockOffset !== undefined) forgetSharedClock(this.pid);
  }
}

export interface StartRedisOptions {
  /**
   * Extra `redis-server` arguments, which override the defaults. Don't change the logging: readiness is detected from
   * the log.
   */
  args?: string[];
  /** Default: a free one. */
  port?: number;
  /** For a Cluster node, the offset of the bus port from `port`. */
  busOffset?: number;
  /** Another server binary, such as `findValkeyServer()`. */
  program?: string;
  /**
   * Shifts the wall clock, such as `+30s`, but not the monotonic clock. For `redis-server` only: Valkey would mix
   * memory from two allocators.
   */
  clockOffset?: string;
}

/** Starts a private Redis and returns when it accepts commands. */
export async function startRedis({
  args = [],
  program = findRedisServer(),
  clockOffset,
  ...ports
}: StartRedisOptions = {}) {
  if (!program) throw new Error('There is no redis-server (or valkey-server) here: run npm run setup');
  return startServer((port) => new RedisServer(program, port, args, clockOffset), ports);
}
