import { afterAll, beforeAll, beforeEach } from '@jest/globals';
import type { Redis, RedisOptions } from 'ioredis';
import type { LockClient, LockClientOptions } from 'nestjs-redis-lock';
import { Network } from '../../testkit/network/network.mjs';
import { findRedisServer, startRedis, type RedisServer } from '../../testkit/servers/index.mjs';
import { ChildProcess } from './child-process.js';
import { CommandLog } from './command-log.js';
import { connected } from './connected.js';
import { RedisFixture } from './redis-fixture.js';
import { needsPrivateServer, newRedis, LONG_COMMAND_TIMEOUT, sharedRedisUrl } from './redis.js';

/**
 * A private Redis for the tests of one `describe`, and clients of it. Where Redis isn't installed, it uses the one at
 * `REDIS_URL`, so mark what needs a private one with `describeWithRedisServer` or `testWithRedisServer`.
 */
export class LockFixture extends RedisFixture {
  /** A plain client of that Redis, for inspecting and changing its data. */
  redis!: Redis;
  private privateServer: RedisServer | undefined;

  protected constructor() {
    super(() => ({ connection: this.url, commandTimeout: LONG_COMMAND_TIMEOUT }));
    beforeAll(async () => {
      if (findRedisServer()) this.privateServer = await startRedis();
      this.redis = newRedis(this.url);
      // The server may be someone's own.
      for (const name of this.privateServer
        ? []
        : ['acl', 'call', 'config', 'flushall', 'flushdb', 'monitor', 'script'])
        Reflect.set(this.redis, name, needsPrivateServer);
    });
    beforeEach(async () => this.privateServer && this.redis.flushall());
    afterAll(async () => {
      this.redis.disconnect();
      await this.privateServer?.stop();
    });
  }

  get server(): RedisServer {
    return this.privateServer ?? needsPrivateServer();
  }

  get url(): string {
    return this.privateServer?.url ?? sharedRedisUrl();
  }

  static use(): LockFixture {
    return new LockFixture();
  }

  /** A proxy in front of the private Redis, or of another server. */
  async proxy(port = this.server.port, laterPort = port): Promise<Network> {
    const proxy = await Network.to(port, laterPort);
    this.closeLater(() => proxy.close());
    return proxy;
  }

  /** A proxy, and a connected client behind it with no command in flight. */
  async clientBehindProxy(
    options: Partial<LockClientOptions> = {},
    laterPort?: number,
  ): Promise<{ proxy: Network; client: LockClient }> {
    const proxy = await this.proxy(this.server.port, laterPort);
    const client = this.client({ connection: proxy.url, ...options });
    await connected(client);
    return { proxy, client };
  }

  /** An ioredis client such as a user would pass in. It is closed after the test. */
  userClient(options: RedisOptions = {}, url = this.url): Redis {
    const redis = newRedis(url, options);
    redis.on('error', () => {});
    this.closeLater(() => redis.status === 'end' || redis.disconnect());
    return redis;
  }

  /** Runs a script in a child process, which is killed after the test if it is still running. */
  process(script: URL, config: object, env?: NodeJS.ProcessEnv): ChildProcess {
    const process = ChildProcess.start(script, { url: this.url, prefix: this.prefix, ...config }, env);
    this.closeLater(() => process.kill('SIGKILL'));
    return process;
  }

  /** Records every command that the private Redis runs from now on. */
  async commandLog(): Promise<CommandLog> {
    const log = await CommandLog.start(this.redis);
    this.closeLater(() => log.stop());
    return log;
  }

  /** Replaces the current holder of a key with another owner, as a failover or an operator can. */
  async replaceHolder(key: string): Promise<Record<string, string>> {
    const theirs = { 'somebody-else#1/9000000000000000': '9000000000000' };
    await this.redis
      .multi()
      .del(this.redisKey(key))
      .hset(this.redisKey(key), theirs)
      .persist(this.redisKey(key))
      .exec();
    return theirs;
  }

  override async clear(): Promise<void> {
    this.privateServer?.resume();
    await super.clear();
  }
}
