import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { describeWithRedis, sharedRedisUrl, uniquePrefix } from '../support/servers/redis.js';

const run = promisify(execFile);
const modules = join(import.meta.dirname, '../../node_modules');

const APP = `
  import { Module } from '@nestjs/common';
  import { NestFactory } from '@nestjs/core';
  import { createLockClient, Locked, RedisLockModule } from 'nestjs-redis-lock';
  const id = process.argv[3];
  try {
    class Orders {
      @Locked('order:<id>:<buyer.name>')
      async pay(buyer, id) {}
    }
  } catch (error) {
    console.log(error.message);
  }
  const user = [];
  try {
    class Users {
      @Locked('user:<user2>')
      async merge(user, user2) {}
    }
  } catch (error) {
    console.log(error.message);
  }
  @Module({ imports: [RedisLockModule.forRoot({ store: 'memory' })], providers: user })
  class App {}
  NestFactory.createApplicationContext(App).then((app) => app.close());
  const locks = createLockClient({ connection: process.argv[2], prefix: id, watchdog: 'thread', commandTimeout: '20s', logger: { warn: console.log } });
  const plain = createLockClient({ connection: process.argv[2], prefix: id, commandTimeout: '20s', logger: { warn: (line) => console.log('by default:', line) } });
  plain.run('stock', () => plain.health()).then(({ status, watchdog }) => console.log('health:', status, watchdog)).finally(() => plain.close());
  locks.run('order', () => console.log('ran under the lock')).finally(() => locks.close());
`;

describeWithRedis('An app that esbuild has bundled with the library', () => {
  test.each([
    ['cjs', 'app.cjs'],
    ['esm', 'app.mjs'],
  ])('takes locks, and names what bundling broke: %s', async (format, name) => {
    await mkdir(join(modules, '.cache'), { recursive: true });
    const folder = await mkdtemp(join(modules, '.cache/bundle-'));
    try {
      const bundling = run(join(modules, '.bin/esbuild'), [
        '--bundle',
        '--platform=node',
        '--loader=ts',
        '--tsconfig-raw={"compilerOptions":{"experimentalDecorators":true}}',
        `--format=${format}`,
        `--outfile=${join(folder, name)}`,
        ...['@nestjs/*', 'ioredis', 'rxjs'].map((peer) => `--external:${peer}`),
      ]);
      bundling.child.stdin?.end(APP);
      await bundling;
      const { stdout } = await run(process.execPath, [join(folder, name), sharedRedisUrl(), uniquePrefix()]);
      expect(stdout).toContain("Use positions, which survive bundling: 'order:<1>:<0.name>'");
      expect(stdout).toContain('<user2> of "user:<user2>" may name the wrong argument');
      expect(stdout).toMatch(/Mark nestjs-redis-lock as external.* also @nestjs\/\*, reflect-metadata and rxjs/);
      expect(stdout).toContain('ran under the lock');
      expect(stdout).toContain('health: up main');
      expect(stdout).not.toContain('by default:');
    } finally {
      await rm(folder, { recursive: true });
    }
  });
});
