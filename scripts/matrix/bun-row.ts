import { readFile } from 'node:fs/promises';
import type { Project } from './project.ts';
import type { PlainRow } from './rows.ts';
import { withRedis } from './running-app.ts';
import type { Sources } from './sources.ts';

/** Runs a Nest application on Bun, installed from the npm package `bun`. */
export async function tryBun({ packages }: PlainRow, project: Project, { tarball }: Sources) {
  project.write('main.mjs', await readFile(new URL('bun/main.mjs', import.meta.url), 'utf8'));
  await project.install(packages, tarball, { allowScripts: { bun: true } });
  await withRedis(async (url) => void (await project.bin('bun', ['main.mjs'], { REDIS_URL: url, DO_NOT_TRACK: '1' })));
}
