import { readFile } from 'node:fs/promises';
import { withRedis } from './running-app.ts';

/**
 * Checks that a lock which would end before the work of a ts-rest handler is refused.
 *
 * @param {import('./rows.ts').PlainRow} row
 * @param {import('./project.ts').Project} project
 * @param {import('./sources.ts').Sources} sources
 */
export async function tryTsRest({ packages }, project, { tarball }) {
  project.write('refusals.cjs', await readFile(new URL('ts-rest/refusals.cjs', import.meta.url), 'utf8'));
  await project.install(packages, tarball);
  await withRedis(async (url) => {
    await project.run(process.execPath, ['refusals.cjs'], { REDIS_URL: url });
  });
}
