import { readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { CheckoutCopy } from '../../scripts/lib/checkout-copy.mjs';
import { Child } from '../../scripts/lib/child.mjs';
import { Cleanup } from '../../scripts/lib/cleanup.mjs';
import { root, run } from '../../scripts/lib/run.mjs';
import { emptyDatabase } from '../support/mariadb.js';
import { describeWithMariadb, sharedRedisUrl, uniquePrefix } from '../support/redis.js';

const STARTS_WITHIN_MS = 180_000;
const EDITED = 'libs/redis-lock/src/index.ts';

describeWithMariadb('nest start --watch', () => {
  const cleanup = new Cleanup();
  afterAll(() => cleanup.run());

  test('restarts the example with an edit of the library after npm run build:lib', async () => {
    const { folder: cwd } = await CheckoutCopy.make({ linked: true });
    const source = await readFile(join(cwd, EDITED), 'utf8');
    // The copy shares its files with the checkout, so unlink those that will be written.
    for (const path of [EDITED, 'libs/redis-lock/src/dashboard/page-files.ts', 'apps/flash-sale/dist'])
      await rm(join(cwd, path), { recursive: true });
    const database = await emptyDatabase();
    cleanup.add(() => database.stop());
    const servers = { REDIS_URL: sharedRedisUrl(), REDIS_PREFIX: uniquePrefix(), DATABASE_URL: database.url };
    const env = { ...process.env, ...servers, PORT: '0' };
    const nest = new Child(join(cwd, 'node_modules/.bin/nest'), ['start', '--watch', '--no-shell'], { cwd, env });
    cleanup.add(() => nest.stop());
    await nest.printed(/Listening on/, STARTS_WITHIN_MS);

    await writeFile(join(cwd, EDITED), `${source}console.log('The edit runs');\n`);
    await run('npm', ['run', 'build:lib'], { cwd });
    const [, url] = await nest.printed(/The edit runs[^]*Listening on (http:\S+:\d+)/, STARTS_WITHIN_MS);
    expect((await fetch(`${url}/health/live`)).status).toBe(200);
  }, 600_000);
});

// The test above catches the wrong order only if the watcher happens to look between the two steps.
test('the build writes types before bundles, because a watcher that finds only a bundle stops looking', async () => {
  const writtenAt = async (file: string): Promise<number> => (await stat(join(root, 'dist/esm', file))).mtimeMs;
  expect(await writtenAt('index.d.ts')).toBeLessThanOrEqual(await writtenAt('entry.js'));
});
