import { Redis } from 'ioredis';

// What the measuring itself sends.
const ours = new Set(['info', 'flushall']);

interface Counters {
  /** By command. */
  calls: Map<string, number>;
  /** Of the main thread. */
  cpuMs: number;
}

/** Reads what the server has counted. */
export class RedisCounters {
  #redis;
  #nested;

  /**
   * @param nested the commands that this competitor sends from inside of its scripts only. The server counts them like
   *   all others, but they are no requests.
   */
  constructor(url: string, nested: readonly string[]) {
    this.#redis = new Redis(url);
    this.#nested = new Set(nested);
  }

  async flush() {
    await this.#redis.flushall();
  }

  async read(): Promise<Counters> {
    const text = `${await this.#redis.info('commandstats')}\n${await this.#redis.info('cpu')}`;
    const calls: Counters['calls'] = new Map();
    for (const [, name = '', count] of text.matchAll(/^cmdstat_([^:|]+)(?:\|[^:]+)?:calls=(\d+)/gm)) {
      if (!ours.has(name)) calls.set(name, (calls.get(name) ?? 0) + Number(count));
    }
    const seconds = [...text.matchAll(/^used_cpu_(?:sys|user)_main_thread:([\d.]+)/gm)];
    return { calls, cpuMs: seconds.reduce((sum, [, value]) => sum + 1_000 * Number(value), 0) };
  }

  between(before: Counters, after: Counters) {
    const count = (name: string) => (after.calls.get(name) ?? 0) - (before.calls.get(name) ?? 0);
    const names = [...after.calls.keys()];
    return {
      requests: names.filter((name) => !this.#nested.has(name)).reduce((sum, name) => sum + count(name), 0),
      publishes: count('publish') + count('spublish'),
      redisCpuMs: after.cpuMs - before.cpuMs,
    };
  }

  close() {
    this.#redis.disconnect();
  }
}
