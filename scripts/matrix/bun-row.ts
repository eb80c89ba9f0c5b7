import { readFile } from 'node:fs/promises';
import { withRedis } from './running-app.ts';

/**
 * Runs a Nest application on Bun, installed from the npm package `bun`.
 *
 * @param {import('./rows.ts').PlainRow} row
 * @param {import('./project.ts').Project} project
 * @param {import('./sources.ts').Sources} sources
 */
export async function tryBun({ packages }, project, { tarball }) {
  project.write('main.mjs', await readFile(new URL('bun/main.mjs', import.meta.url), 'utf8'));
  await project.install(packages, tarball, { allowScripts: { bun: true } });
  await withRedis(async (url) => void (await project.bin('bun', ['main.mjs'], { REDIS_URL: url, DO_NOT_TRACK: '1' })));
}
