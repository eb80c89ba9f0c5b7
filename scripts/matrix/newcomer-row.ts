import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { addLine, inStyleOf, readPageApp } from './page-app.ts';
import type { Project } from './project.ts';
import type { NewcomerRow } from './rows.ts';
import { withRedis, withTwoNodes, type RunningApp } from './running-app.ts';
import type { Sources } from './sources.ts';

/** The pages that a newcomer follows first. */
const FIRST = ['README.md'];

/** The follow-up pages, which replace the first page's file and add a spec for it. */
const NEXT = ['docs/getting-started.md', 'docs/testing.md'];

/**
 * Follows the docs in an app fresh from `nest new`. Then builds, lints and tests the app, and tries to sync the same
 * order on two nodes.
 */
export async function tryAsNewcomer(row: NewcomerRow, shop: Project, sources: Sources) {
  const nest = ['--yes', `@nestjs/cli@${row.cli}`, 'new', 'shop', '--directory', '.'];
  await shop.run('npx', [...nest, '--skip-git', '--package-manager', 'npm']);
  await shop.run('npm', ['install', '--no-audit', '--no-fund', row.schedule]);
  await sources.install(row, shop);
  const first = await appOf(FIRST);
  if (first.lines.length === 0) throw new Error(`${FIRST.join(', ')} adds no lines to the app`);
  for (const [path, code] of first.files) shop.write(path, inStyleOf(row, code));
  for (const line of first.lines) {
    const text = await readFile(join(shop.folder, line.path), 'utf8');
    shop.write(line.path, addLine(text, { ...line, code: inStyleOf(row, line.code) }));
  }
  await shop.run('npm', ['run', 'build']);
  await withTwoNodes(shop, syncOnBoth);

  for (const [path, code] of (await appOf(NEXT)).files) shop.write(path, inStyleOf(row, code));
  for (const script of ['build', 'lint', 'test']) await shop.run('npm', ['run', script]);
  // Without a Redis, a tick during the test would delay the app's close beyond the test's limit.
  await withRedis(async (url) => void (await shop.run('npm', ['run', 'test:e2e'], { REDIS_URL: url })));
  await withTwoNodes(shop, async (nodes) => {
    await syncOnBoth(nodes);
    await Promise.race(nodes.map((node) => node.printed(/I write the report/)));
  });
}

/** @throws if two pages contradict each other. */
async function appOf(pages: string[]) {
  const apps = await Promise.all(pages.map(readPageApp));
  const files = new Map(apps.flatMap((app) => app.files));
  const lines = apps[0]?.lines ?? [];
  for (const app of apps) {
    const same = app.files.every(([path, code]) => files.get(path) === code);
    if (!same || (app.lines.length > 0 && JSON.stringify(app.lines) !== JSON.stringify(lines))) {
      throw new Error(`Two of ${pages.join(', ')} make different apps`);
    }
  }
  if (files.size === 0) throw new Error(`${pages.join(', ')} make no app`);
  return { files, lines };
}

async function syncOnBoth(nodes: RunningApp[]) {
  const responses = await Promise.all(nodes.map((node) => node.ask('orders/7/sync', 'POST')));
  const statuses = responses.map(({ status }) => status).sort((one, other) => one - other);
  if (String(statuses) !== '201,429')
    throw new Error(`One order was synced twice at once: ${JSON.stringify(responses)}`);
}
