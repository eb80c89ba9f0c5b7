import assert from 'node:assert';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freePort } from '../lib/free-port.mjs';
import { root } from '../lib/run.mjs';
import { withRedis } from './running-app.mjs';

/**
 * Runs the uploads of the gRPC spec on another Nest version.
 *
 * @param {import('./rows.mjs').PlainRow & { hasBuffer: boolean }} row
 * @param {import('./project.mjs').Project} project
 * @param {import('./sources.mjs').Sources} sources
 */
export async function tryGrpc({ packages, hasBuffer }, project, { tarball }) {
  project.write('uploads.ts', await readFile(join(root, 'test/nest/entry-points/grpc-uploads.ts'), 'utf8'));
  project.write(
    'main.mjs',
    `import { writeFileSync } from 'node:fs';
    import { isDeepStrictEqual } from 'node:util';
    import { COMPLETE, runUploads, usualUploads } from './uploads.js';
    const outcomes = await runUploads(usualUploads(${hasBuffer}), process.argv[2], { connection: process.argv[3] });
    const wrong = Object.entries(outcomes).filter(([, outcome]) => !isDeepStrictEqual(outcome, COMPLETE));
    writeFileSync('wrong.json', JSON.stringify(wrong));`,
  );
  await project.install(packages, tarball);
  const flags = ['--target', 'ES2023', '--module', 'nodenext', '--experimentalDecorators', '--noCheck'];
  await project.bin('tsc', [...flags, 'uploads.ts']);
  await withRedis(async (url) => void (await project.run(process.execPath, ['main.mjs', `${await freePort()}`, url])));
  assert.strictEqual(await readFile(join(project.folder, 'wrong.json'), 'utf8'), '[]');
}
