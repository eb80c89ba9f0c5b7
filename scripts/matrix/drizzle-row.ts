import { readFile } from 'node:fs/promises';
import { startMariadb } from '../../testkit/servers/index.ts';
import type { Project } from './project.ts';
import type { PlainRow } from './rows.ts';
import type { Sources } from './sources.ts';

/** Checks that the library finds Drizzle 1.0, whose classes and files differ from those of the pinned version. */
export async function tryDrizzle({ packages }: PlainRow, project: Project, { tarball }: Sources) {
  project.write('transactions.mjs', await readFile(new URL('drizzle/transactions.mjs', import.meta.url), 'utf8'));
  await project.install(packages, tarball);
  const database = await startMariadb();
  try {
    for (const how of ['import', 'require'])
      await project.run(process.execPath, ['transactions.mjs', how], { DATABASE_URL: database.url });
  } finally {
    await database.stop();
  }
}
