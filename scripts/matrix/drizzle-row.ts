import { readFile } from 'node:fs/promises';
import { startMariadb } from '../../testkit/servers/index.ts';

/**
 * Checks that the library finds Drizzle 1.0, whose classes and files differ from those of the pinned version.
 *
 * @param {import('./rows.ts').PlainRow} row
 * @param {import('./project.ts').Project} project
 * @param {import('./sources.ts').Sources} sources
 */
export async function tryDrizzle({ packages }, project, { tarball }) {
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
