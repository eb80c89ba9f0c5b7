import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import { afterEach, expect, jest, test } from '@jest/globals';
import { Redis } from 'ioredis';
import type { LockClient, LockClientOptions } from 'nestjs-redis-lock';
import type * as Library from 'nestjs-redis-lock';
import { freePort } from '../../../testkit/servers/index.ts';
import { Certificate, describeWithTls } from '../../store/redis/topologies/certificate.js';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';

/** A client of the built package, since only that has the thread's file. */
async function builtClient(fixture: LockFixture, options: Partial<LockClientOptions> = {}): Promise<LockClient> {
  const built = new URL('../../../dist/esm/core/index.js', import.meta.url);
  const { createLockClient } = (await import(built.href)) as typeof Library;
  const logger = { warn: (line: string) => fixture.warnings.push(line) };
  const defaults = { connection: fixture.url, commandTimeout: '10s', slowWait: Infinity, logger } as const;
  const client = createLockClient({ ...defaults, shutdown: { drain: 0 }, ...options });
  fixture.closeLater(async () => client.close());
  return client;
}

/** A client has one for commands, one for messages after it has held a lock for a second, and the thread's. */
const connections = async (redis: Redis, name: string): Promise<number> =>
  String(await redis.client('LIST')).split(` name=${name} `).length - 1;

describeWithRedisServer("By default, the watchdog's thread", () => {
  const fixture = LockFixture.use();
  afterEach(() => void jest.restoreAllMocks());

  // blocked.serial.spec.ts has the other kinds of locks, and the limits.
  test('keeps the lock of a process whose event loop is blocked for longer than the lease', async () => {
    const holder = fixture.process(new URL('../../support/processes/lock-process.mjs', import.meta.url), {
      url: `${fixture.server.url}?connectionName=holder`,
      hold: [{ key: 'order', options: { ttl: '6s' } }],
    });
    await holder.waitForEvent('obtained');
    await waitFor(async () => (await connections(fixture.redis, 'holder')) === 3);
    holder.writeLine('block 6500');
    await holder.waitForEvent('awake');
    expect(await fixture.client().tryAcquire('order')).toBeNull();
    holder.writeLine('release order');
    expect(await Promise.race([holder.waitForEvent('done'), holder.waitForEvent('failed')])).toMatchObject({
      event: 'done',
    });
  });

  test('connects in advance only for a short lease', async () => {
    for (const [name, ttl] of Object.entries({ long: 10_000, short: 9_999 })) {
      const client = await builtClient(fixture, { connection: `${fixture.url}?connectionName=${name}` });
      await client.acquire(name, { ttl });
      expect(await client.health()).toMatchObject({ status: 'up', watchdog: 'thread' });
    }
    const counts = async () => [await connections(fixture.redis, 'long'), await connections(fixture.redis, 'short')];
    await waitFor(async () => (await counts())[1] === 3);
    expect(await counts()).toEqual([2, 3]);
  });

  test.each<[string, () => Partial<LockClientOptions>, string]>([
    ["runs with the app's own client", () => ({ connection: fixture.userClient() }), 'thread'],
    ["is off with watchdog: 'main'", () => ({ watchdog: 'main' }), 'main'],
    [
      'is off if the settings contain a function',
      () => ({ connection: { host: '127.0.0.1', port: fixture.server.port, lookup: () => undefined } as object }),
      'main',
    ],
    [
      'is off if a test has mocked ioredis',
      () => {
        jest.spyOn(Redis.prototype, 'sendCommand');
        return {};
      },
      'main',
    ],
    [
      "is off if a test's client hides its address",
      () => {
        const duplicate = (override?: object): Redis => fixture.userClient().duplicate(override);
        return { connection: { options: { port: 1 }, defineCommand: () => undefined, duplicate } };
      },
      'main',
    ],
  ])('%s, without a log line', async (_, optionsOf, watchdog) => {
    const client = await builtClient(fixture, optionsOf());
    expect(await client.run('order', async () => client.health())).toMatchObject({ status: 'up', watchdog });
    expect(fixture.warnings).toEqual([]);
  });

  test('serves all clients, ends after the last one, and starts again for a later one', async () => {
    const script = `
      const { once } = require('node:events');
      const threads = [];
      process.on('worker', (worker) => threads.push(worker));
      const open = async () => {
        const locks = require('nestjs-redis-lock/core').createLockClient({ connection: process.argv[1], commandTimeout: '10s' });
        return { locks, watchdog: (await locks.run('order', () => locks.health({ timeout: '10s' }))).watchdog };
      };
      (async () => {
        const first = await open();
        const second = await open();
        await first.locks.close();
        await second.locks.close();
        threads[0].ref();
        await once(threads[0], 'exit');
        const startedBefore = threads.length;
        const third = await open();
        console.log(JSON.stringify([startedBefore, threads.length, second.watchdog, third.watchdog]));
        await third.locks.close();
      })();
    `;
    const args = ['--eval', script, fixture.url];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: import.meta.dirname });
    expect(JSON.parse(stdout.trim().split('\n').at(-1) ?? '')).toEqual([1, 2, 'thread', 'thread']);
  });

  test('lets the first health check resolve under fake timers', async () => {
    const client = await builtClient(fixture);
    await client.isLocked('order');
    jest.useFakeTimers({ doNotFake: ['nextTick'] });
    const health = await client.health().finally(() => jest.useRealTimers());
    expect(health).toMatchObject({ status: 'up', watchdog: 'thread' });
  });

  test.each([
    ['fails to load', 'throw new Error()', '10s', 'main'],
    ['takes longer to load than the check may', 'setInterval(() => {}, 1000)', 50, 'thread'],
  ])('is awaited by the first health check if it %s', async (_, program, timeout, watchdog) => {
    const script = `
      const threads = require('node:worker_threads');
      threads.Worker = class extends threads.Worker {
        constructor(file, options) { super(${JSON.stringify(program)}, { ...options, eval: true }); }
      };
      const locks = require('nestjs-redis-lock/core').createLockClient({ connection: process.argv[1], commandTimeout: '10s' });
      locks.isLocked('order').then(() => locks.health(${JSON.stringify({ timeout })}))
        .then(({ watchdog }) => console.log(watchdog)).then(() => locks.close());
    `;
    const args = ['--eval', script, fixture.url];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: import.meta.dirname });
    expect(stdout.trim().split('\n').at(-1)).toBe(watchdog);
  });

  // Whether the default fits under a given `ulimit -v` depends on the system and on Node's version.
  test("reserves little address space for its code, because the process dies if it can't", async () => {
    const postMessage = jest.spyOn(Worker.prototype, 'postMessage');
    await (await builtClient(fixture)).health();
    expect((postMessage.mock.contexts[0] as Worker).resourceLimits).toMatchObject({ codeRangeSizeMb: 16 });
  });

  test.each([
    ['as usual', [], 'thread'],
    ['that may not start threads', ['--permission', '--allow-fs-read=*', '--allow-net'], 'main'],
  ])('lets a CommonJS script exit %s', async (_, flags, watchdog) => {
    const script = `
      const { createLockClient } = require('nestjs-redis-lock/core');
      const locks = createLockClient({ connection: process.argv[1], ttl: '5s', commandTimeout: '10s', slowWait: Infinity, logger: console });
      locks.run('order', () => locks.health()).then(({ watchdog }) => console.log(watchdog)).then(() => locks.close());
    `;
    const args = [...flags, '--eval', script, fixture.url];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: import.meta.dirname });
    expect(stdout).toBe(`${watchdog}\n`);
  });
});

describeWithTls("The watchdog's thread", () => {
  const fixture = LockFixture.use();

  const hasSystemCa = process.platform === 'linux';
  const why = hasSystemCa ? '' : ' (does not apply: only on Linux does Node read SSL_CERT_FILE)';

  (hasSystemCa ? test : test.skip)(`trusts the system's certificates if its process does${why}`, async () => {
    const [certificate, port] = [new Certificate(), await freePort()];
    fixture.closeLater(() => certificate.remove());
    const admin = fixture.userClient({}, (await fixture.ownRedis(...certificate.serverArgs(port))).url);
    const script = `
      import { createLockClient } from 'nestjs-redis-lock/core';
      const connection = { host: '127.0.0.1', port: ${port}, tls: {}, connectionName: 'app' };
      await createLockClient({ connection }).acquire('order', { ttl: '9s', wait: '30s' });
      process.stdin.resume();`;
    const env = { ...process.env, SSL_CERT_FILE: certificate.file };
    const child = execFile(process.execPath, ['--use-system-ca', '--input-type=module', '-e', script], {
      env,
      cwd: import.meta.dirname,
    });
    fixture.closeLater(() => void child.kill());
    await waitFor(async () => (await connections(admin, 'app')) === 3);
    // oxlint-disable-next-line jest/no-standalone-expect -- the linter doesn't see a conditional test
    expect(child.exitCode).toBeNull();
  });

  test('presents a renewed client certificate', async () => {
    const [own, first, second] = [new Certificate(), new Certificate(), new Certificate()];
    fixture.closeLater(() => [own, first, second].forEach((each) => each.remove()));
    const port = await freePort();
    const server = await fixture.ownRedis(...own.serverArgs(port));
    const admin = fixture.userClient({}, server.url);
    const tls = { ca: readFileSync(own.file) };
    const renewTo = async ({ file, keyFile }: Certificate): Promise<void> => {
      Object.assign(tls, { cert: readFileSync(file), key: readFileSync(keyFile) });
      await admin.config('SET', 'tls-ca-cert-file', file);
      await admin.config('SET', 'tls-auth-clients', 'yes');
      await admin.client('KILL', 'TYPE', 'NORMAL');
    };
    await renewTo(first);
    const client = await builtClient(fixture, { connection: { host: '127.0.0.1', port, tls, connectionName: 'app' } });
    const lock = await client.acquire('order', { ttl: '9s' });
    await waitFor(async () => (await connections(admin, 'app')) === 3);
    await renewTo(second);
    await waitFor(async () => (await connections(admin, 'app')) === 3);
    expect(await lock.release()).toBe('released');
  });
});
