import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { freePort } from '../../testkit/servers/free-port.ts';
import { root } from '../../testkit/run.mjs';
import type { Project } from './project.ts';
import type { PlainRow } from './rows.ts';
import { withRedis } from './running-app.ts';
import type { Sources } from './sources.ts';

/** The files in `test/nest/entry-points` that export the `CHECKS` of a spec, and need no test runner. */
const FILES = ['grpc-uploads.ts', 'events-and-results.ts'];

/** Runs those checks on another Nest version. */
export async function tryChecks({ packages }: PlainRow, project: Project, { tarball }: Sources) {
  for (const name of FILES) project.write(name, await readFile(join(root, 'test/nest/entry-points', name), 'utf8'));
  project.write(
    'main.mjs',
    `const [file, port, connection] = process.argv.slice(2);
    for (const [title, check] of Object.entries((await import(file)).CHECKS)) {
      console.log(title);
      await check({ connection, prefix: crypto.randomUUID() }, Number(port));
    }`,
  );
  await project.install(packages, tarball);
  const flags = ['--target', 'ES2023', '--module', 'nodenext', '--experimentalDecorators', '--noCheck'];
  await project.bin('tsc', [...flags, ...FILES]);
  await withRedis(async (url) => {
    for (const name of FILES)
      await project.run(process.execPath, ['main.mjs', `./${basename(name, '.ts')}.js`, `${await freePort()}`, url]);
  });
}
