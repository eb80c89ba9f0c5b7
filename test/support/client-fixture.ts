import { afterEach, beforeEach } from '@jest/globals';
import { createLockClient, type LockClient, type LockClientOptions } from 'nestjs-redis-lock/core';
import { startRedis, type RedisServer } from '../../testkit/servers/index.mjs';
import { uniquePrefix } from './redis.js';

/** Creates clients under a unique prefix, and closes them after each test. */
export class ClientFixture {
  prefix = '';
  /** The warnings that this test's clients have logged. */
  readonly warnings: string[] = [];
  protected readonly clients: LockClient[] = [];
  private readonly closers: (() => unknown)[] = [];

  /** @param defaults returns the default options, each time a client is created */
  protected constructor(private readonly defaults: () => Partial<LockClientOptions>) {
    beforeEach(() => {
      this.prefix = uniquePrefix();
    });
    afterEach(async () => this.clear());
  }

  static of(defaults: () => Partial<LockClientOptions>): ClientFixture {
    return new ClientFixture(defaults);
  }

  client(options: Partial<LockClientOptions> = {}): LockClient {
    const client = createLockClient({
      prefix: this.prefix,
      shutdown: { drain: 0 },
      // On a busy machine any wait may be slow, and tests assert on the log.
      slowWait: Infinity,
      logger: { warn: (message) => this.warnings.push(message) },
      ...this.defaults(),
      ...options,
    });
    this.clients.push(client);
    return client;
  }

  /** Starts a private Redis for this test, with these arguments. */
  async ownRedis(...args: string[]): Promise<RedisServer> {
    const server = await startRedis({ args });
    this.closeLater(async () => server.stop());
    return server;
  }

  /** Registers a cleanup that runs after the test's clients have closed. The newest cleanup runs first. */
  closeLater(close: () => unknown): void {
    this.closers.push(close);
  }

  /** The name of a lock in Redis, for keys without braces. */
  redisKey(key: string): string {
    return `${this.prefix}:{${key}}`;
  }

  /** Closes everything that this test has opened. */
  async clear(): Promise<void> {
    const endings = this.clients.splice(0).map(async (client) => client.close());
    const failures = (await Promise.allSettled(endings)).flatMap((ending) =>
      ending.status === 'rejected' ? [ending.reason as unknown] : [],
    );
    for (const close of this.closers.splice(0).reverse()) {
      await Promise.resolve()
        .then(close)
        .catch((error: unknown) => failures.push(error));
    }
    this.warnings.length = 0;
    if (failures.length > 0) throw new AggregateError(failures, 'Something could not be closed');
  }
}
