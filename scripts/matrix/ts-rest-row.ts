import { readFile } from 'node:fs/promises';
import type { Project } from './project.ts';
import type { PlainRow } from './rows.ts';
import { withRedis } from './running-app.ts';
import type { Sources } from './sources.ts';

/** Checks that a lock which would end before the work of a ts-rest handler is refused. */
export async function tryTsRest({ packages }: PlainRow, project: Project, { tarball }: Sources) {
  project.write('refusals.cjs', await readFile(new URL('ts-rest/refusals.cjs', import.meta.url), 'utf8'));
  await project.install(packages, tarball);
  await withRedis(async (url) => {
    await project.run(process.execPath, ['refusals.cjs'], { REDIS_URL: url });
  });
}
