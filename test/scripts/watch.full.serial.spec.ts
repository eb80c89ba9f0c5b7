import { readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { CheckoutCopy } from '../../testkit/checkout-copy.ts';
import { Child } from '../../testkit/child.ts';
import { Cleanup } from '../../testkit/cleanup.ts';
import { root } from '../../testkit/run.mjs';
import { emptyDatabase } from '../support/servers/mariadb.js';
import { describeWithMariadb, sharedRedisUrl, uniquePrefix } from '../support/servers/redis.js';

const STARTS_WITHIN_MS = 180_000;
const EDITED = 'libs/redis-lock/src/index.ts';

describeWithMariadb('npm run start:dev', () => {
  const cleanup = new Cleanup();
  afterAll(() => cleanup.run());

  test('restarts the example after each edit of the library, and shows its source in stack traces', async () => {
    const { folder: cwd } = await CheckoutCopy.make({ linked: true });
    // The copy shares its files with the checkout, so unlink those that will be written.
    for (const path of ['libs/redis-lock/src/dashboard/page-files.ts', 'dist', 'apps/flash-sale/dist'])
      await rm(join(cwd, path), { recursive: true });
    const database = await emptyDatabase();
    cleanup.add(() => database.stop());
    const servers = { REDIS_URL: sharedRedisUrl(), REDIS_PREFIX: uniquePrefix(), DATABASE_URL: database.url };
    const npm = new Child('npm', ['run', 'start:dev'], { cwd, env: { ...process.env, ...servers, PORT: '0' } });
    cleanup.add(async () => {
      // As Ctrl-C does, because npm's shell passes no signal on.
      if (npm.pid && !npm.ending) process.kill(-npm.pid, 'SIGINT');
      await npm.stop();
    });
    await npm.printed(/Listening on/, STARTS_WITHIN_MS);

    const file = join(cwd, EDITED);
    const source = await readFile(file, 'utf8');
    for (const edit of ['first edit', 'second edit']) {
      // Many editors save by replacing the file.
      await writeFile(`${file}~`, `${source}console.log(new Error('${edit}').stack);\n`);
      await rename(`${file}~`, file);
      const restart = new RegExp(`${edit}\n(.*)[^]*Listening on (http:\\S+:\\d+)`);
      const [, frame, url] = await npm.printed(restart, STARTS_WITHIN_MS);
      expect(frame).toContain(`${EDITED}:${source.split('\n').length}:`);
      expect((await fetch(`${url}/health/live`)).status).toBe(200);
    }
  }, 600_000);
});

test('the build writes types before bundles, because a watcher that finds only a bundle stops looking', async () => {
  const writtenAt = async (file: string): Promise<number> => (await stat(join(root, 'dist/esm', file))).mtimeMs;
  expect(await writtenAt('index.d.ts')).toBeLessThanOrEqual(await writtenAt('entry.js'));
});
