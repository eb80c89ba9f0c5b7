import { readFile } from 'node:fs/promises';
import { startMariadb } from '../../testkit/servers/index.mjs';

/**
 * Checks that the library finds Drizzle 1.0, whose classes and files differ from those of the pinned version.
 *
 * @param {import('./rows.mjs').PlainRow} row
 * @param {import('./project.mjs').Project} project
 * @param {import('./sources.mjs').Sources} sources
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
