import { afterAll, beforeAll, expect } from '@jest/globals';
import type { INestApplication, LoggerService, ModuleMetadata } from '@nestjs/common';
import type { AbstractHttpAdapter } from '@nestjs/core';
import { Test, type TestingModule } from '@nestjs/testing';
import type { Redis } from 'ioredis';
import {
  LockService,
  RedisLockModule,
  type LockClientOptions,
  type LockHandle,
  type RedisLockModuleOptions,
} from 'nestjs-redis-lock';
import { detailsOf } from '../../../libs/redis-lock/src/shared/lock.errors.js';
import { ClientFixture } from '../../support/fixtures/client-fixture.js';
import { newRedis, LONG_COMMAND_TIMEOUT, sharedRedisUrl } from '../../support/servers/redis.js';
import { isTaskRecord } from '../../support/inspecting/task-records.js';
import { leftOf, waitFor } from '../../support/time/wait-for.js';
import { TestServer } from './test-server.js';

export type Platform = 'express' | 'fastify';
export const PLATFORMS: readonly Platform[] = ['express', 'fastify'];

/** The metadata of a test module, and its lock options. */
export interface ModuleSetup extends ModuleMetadata {
  lock?: Partial<RedisLockModuleOptions>;
}

export interface ServerSetup extends ModuleSetup {
  platform?: Platform;
  /** Only on Fastify. */
  http2?: boolean;
  /** What `main.ts` would do between creating the application and `listen`. */
  configure?: (app: INestApplication) => void;
  /** @default any free port */
  port?: number;
}

/**
 * Creates Nest applications on the shared Redis, and clients that stand for other processes. All close with their test.
 */
export class NestFixture extends ClientFixture {
  /** A plain client, to inspect and modify the data in Redis. */
  redis!: Redis;
  /** What the applications of this test logged. */
  readonly logs = new Logs();

  private constructor() {
    super(() => ({ connection: sharedRedisUrl(), commandTimeout: LONG_COMMAND_TIMEOUT }));
  }

  static use(): NestFixture {
    const fixture = new NestFixture();
    beforeAll(() => {
      fixture.redis = newRedis();
    });
    afterAll(() => fixture.redis.disconnect());
    return fixture;
  }

  /** The import of `RedisLockModule` for this test. */
  lockModule(lock: Partial<RedisLockModuleOptions> = {}): NonNullable<ModuleMetadata['imports']>[number] {
    return RedisLockModule.forRoot({
      connection: sharedRedisUrl(),
      prefix: this.prefix,
      commandTimeout: LONG_COMMAND_TIMEOUT,
      shutdown: { drain: 0 },
      slowWait: Infinity,
      ...lock,
    });
  }

  /** Creates and initializes a Nest context with `RedisLockModule`. */
  async module({ lock, imports = [], ...parts }: ModuleSetup): Promise<TestingModule> {
    return this.compile({ ...parts, imports: [this.lockModule(lock), ...imports] });
  }

  /** Like {@link module}, but without adding `RedisLockModule`. */
  async compile(metadata: ModuleMetadata): Promise<TestingModule> {
    const module = await Test.createTestingModule(metadata).setLogger(this.logs).compile();
    this.closeLater(() => module.close());
    return module.init();
  }

  /** Starts an HTTP application. */
  async server(given: ServerSetup): Promise<TestServer> {
    const { lock, imports = [], platform = 'express', http2, configure, port = 0, ...parts } = given;
    const module = await Test.createTestingModule({ ...parts, imports: [this.lockModule(lock), ...imports] })
      .setLogger(this.logs)
      .compile();
    const app =
      platform === 'fastify' ? module.createNestApplication(await fastify(http2)) : module.createNestApplication();
    this.closeLater(() => app.close());
    configure?.(app);
    await app.listen(port, '127.0.0.1');
    const server = new TestServer(app, await app.getUrl());
    this.closeLater(() => server.hangUp());
    return server;
  }

  /** Acquires a lock as another process. It's held until it's released or the test ends. */
  async lockElsewhere(key: string, options: Partial<LockClientOptions> = {}): Promise<LockHandle> {
    return this.client(options).acquire(key, { wait: 0 });
  }

  async isLocked(key: string): Promise<boolean> {
    return (await this.redis.exists(this.redisKey(key))) === 1;
  }

  /** The keys that are locked now. */
  async lockedKeys(): Promise<string[]> {
    const names = await this.redis.keys(`${this.prefix}:{*`).then((all) => all.filter((name) => !isTaskRecord(name)));
    return names.map((name) => name.slice(this.prefix.length + 2, -1)).sort();
  }

  /**
   * Expects that Redis has no keys of this test, except the fence counter and task records. A client may not have the
   * reply to its release yet, so wait for a `released` event separately.
   */
  async expectNothingLocked(): Promise<void> {
    const left = async (): Promise<string[]> =>
      (await this.redis.keys(`${this.prefix}*`)).filter(
        (name) => name !== `${this.prefix}:fence` && !isTaskRecord(name),
      );
    expect(await leftOf(left)).toEqual([]);
  }

  /** Call it before a caller asks for a held key. `requested` then waits until Redis has queued that caller. */
  async watchRequests(key: string): Promise<{ requested: () => Promise<void> }> {
    const waiters = async (): Promise<number> => this.redis.zcard(`${this.redisKey(key)}:queue`);
    const before = await waiters();
    const isRequested = async (): Promise<boolean> => (await waiters()) > before;
    return { requested: async () => void (await waitFor(isRequested, { what: `a caller is queued for ${key}` })) };
  }

  override async clear(): Promise<void> {
    await super.clear();
    this.logs.lines.length = 0;
  }
}

/** A logger that records its messages. */
export class Logs implements LoggerService {
  readonly lines: { level: string; message: string; stack?: unknown }[] = [];

  log(message: unknown): void {
    this.add('log', message);
  }

  warn(message: unknown): void {
    this.add('warn', message);
  }

  error(message: unknown, ...rest: unknown[]): void {
    this.add(
      'error',
      message,
      rest.find((part) => /\n +at /.test(String(part))),
    );
  }

  of(level: string): string[] {
    return this.lines.filter((line) => line.level === level).map(({ message }) => message);
  }

  debug(message: unknown): void {
    this.add('debug', message);
  }

  private add(level: string, message: unknown, stack?: unknown): void {
    this.lines.push({ level, message: detailsOf(message), stack });
  }
}

export function locksOf(app: { get: TestingModule['get'] }): LockService {
  return app.get(LockService);
}

/** Waits until the shutdown has reached the locks. */
export async function shuttingDown(locks: LockService): Promise<void> {
  await waitFor(async () => (await locks.health()).problems.some(({ reason }) => reason === 'shutdown'));
}

/** Loaded lazily, because few specs need Fastify and it's slow to load. */
async function fastify(http2?: boolean): Promise<AbstractHttpAdapter> {
  const { FastifyAdapter } = await import('@nestjs/platform-fastify');
  const options = { forceCloseConnections: true };
  return http2 ? new FastifyAdapter({ ...options, http2 }) : new FastifyAdapter(options);
}
