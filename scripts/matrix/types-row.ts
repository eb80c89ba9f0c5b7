import { readFile } from 'node:fs/promises';
import type { Project } from './project.ts';
import { typesPackages, type TypesRow } from './rows.ts';
import type { Sources } from './sources.ts';

/** It isn't in the consumer's file, because this repository checks that with Temporal. */
const WITHOUT_TEMPORAL = `
// @ts-expect-error the package's types neither need Temporal nor load it
export type Day = Temporal.PlainDate;
`;

/** Type-checks code that uses the package, and the package's own types with it. */
export async function tryTypes({ typescript }: TypesRow, project: Project, { tarball }: Sources) {
  const consumer = (await readFile(new URL('types/consumer.ts', import.meta.url), 'utf8')) + WITHOUT_TEMPORAL;
  project.write('consumer.mts', consumer);
  project.write('consumer.cts', consumer);
  project.write('consumer.ts', consumer);
  await project.install({ ...typesPackages, typescript }, tarball);
  const options = {
    target: 'ES2023',
    lib: ['ES2023', 'ESNext.Disposable'],
    types: ['node'],
    strict: true,
    noEmit: true,
    experimentalDecorators: true,
    emitDecoratorMetadata: true,
  };
  const nodenext = { ...options, module: 'nodenext' };
  const bundler = { ...options, module: 'esnext', moduleResolution: 'bundler' };
  project.write('nodenext.json', { compilerOptions: nodenext, files: ['consumer.mts', 'consumer.cts'] });
  project.write('bundler.json', { compilerOptions: bundler, files: ['consumer.ts'] });
  for (const config of ['nodenext.json', 'bundler.json']) {
    await project.bin('tsc', ['-p', config, '--skipLibCheck', 'false', '--pretty', 'false']);
  }
}
