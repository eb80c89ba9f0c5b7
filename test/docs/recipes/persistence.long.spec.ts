import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { createLockClient } from 'nestjs-redis-lock/core';
import { findBinary, findRedisServer } from '../../../testkit/servers/find-binary.mjs';
import { run } from '../../../testkit/run.mjs';
import { ServerProcess, startServer } from '../../../testkit/servers/server-process.ts';
import { LONG_COMMAND_TIMEOUT, describeIf, newRedis } from '../../support/servers/redis.js';
import { blockOf } from './recipe.js';

const program = findRedisServer() ?? '';
const describeWithCli = describeIf(Boolean(program && findBinary('redis-cli')), 'redis-server and redis-cli');

const CARTS = Object.fromEntries(Array.from({ length: 100 }, (_, index) => [`cart:${index}`, `item ${index}`]));

/** A Redis with snapshots only. It has no arguments but its config file, because they would override that. */
class ConfiguredRedis extends ServerProcess {
  readonly url = `redis://127.0.0.1:${this.port}`;
  private readonly config = join(this.directory, 'redis.conf');

  constructor(port: number) {
    super(port);
    writeFileSync(this.config, `port ${port}\nbind 127.0.0.1\nsave 3600 1\n`);
  }

  protected override command() {
    return { program, args: [this.config], ready: /Ready to accept connections/ };
  }

  async call(name: string, ...args: string[]): Promise<unknown> {
    const redis = newRedis(this.url);
    return redis.call(name, ...args).finally(() => redis.disconnect());
  }
}

async function pay({ url }: ConfiguredRedis, order: number, receipt: string): Promise<string> {
  await using locks = createLockClient({ connection: url, commandTimeout: LONG_COMMAND_TIMEOUT });
  return await locks.idempotent(`payment:${order}`, async () => receipt);
}

describeWithCli("After the manual's commands for persistence, a crash keeps all data", () => {
  test.each([
    ['of an idle server', false],
    ['of a server that was writing a snapshot', true],
  ])('%s', async (_, isSaving) => {
    await using server = await startServer((port) => new ConfiguredRedis(port));
    await server.call('MSET', ...Object.entries(CARTS).flat());
    await pay(server, 1, 'in the snapshot');
    await server.call('SAVE');
    // As with much data, each file takes a while: 15 ms per key.
    await server.call('CONFIG', 'SET', 'rdb-key-save-delay', '15000');
    if (isSaving) await server.call('BGSAVE');
    await pay(server, 2, 'after the snapshot');

    const commands = blockOf('docs/redis-setups.md', 'CONFIG SET appendonly yes');
    // Otherwise the commands could reach a Redis that isn't this test's.
    expect(commands.match(/redis-cli.*?"\$@"|redis-cli/g)).toEqual(['redis-cli -h 127.0.0.1 -p 6379 "$@"']);
    await run('sh', ['-c', commands.replace('6379', String(server.port))], { timeout: 20_000 });
    await server.restart();

    expect(await server.call('MGET', ...Object.keys(CARTS))).toEqual(Object.values(CARTS));
    expect(await pay(server, 1, 'paid twice')).toBe('in the snapshot');
    expect(await pay(server, 2, 'paid twice')).toBe('after the snapshot');
    expect(await server.call('CONFIG', 'GET', 'appendonly')).toEqual(['appendonly', 'yes']);
  });
});
