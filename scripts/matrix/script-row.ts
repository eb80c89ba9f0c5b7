import assert from 'node:assert';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Project } from './project.ts';
import type { ScriptRow } from './rows.ts';
import { withRedis } from './running-app.ts';
import type { Sources } from './sources.ts';

/** Uses `nestjs-redis-lock/core`, the command line and `node:test` in a project without Nest. */
export async function tryScript(row: ScriptRow, project: Project, sources: Sources) {
  project.write('package.json', { name: 'script', private: true, dependencies: project.versionsOf(row.packages) });
  await sources.install(row, project);
  const installed = await readdir(join(project.folder, 'node_modules', row.pnpm ? '.pnpm' : ''));
  assert.deepStrictEqual(
    installed.filter((name) => /^(@nestjs|rxjs)/.test(name)),
    [],
  );

  const files = ['worker.mts', 'worker.cts'];
  const worker = await readFile(new URL('script/worker.ts', import.meta.url), 'utf8');
  for (const file of files) project.write(file, worker);
  const compilerOptions = { target: 'ES2023', module: 'nodenext', types: ['node'], strict: true, skipLibCheck: false };
  project.write('tsconfig.json', { compilerOptions, files });
  await project.bin('tsc', []);
  const spec = 'mock-timers.test.mjs';
  project.write(spec, await readFile(new URL(`script/${spec}`, import.meta.url), 'utf8'));
  await project.run('node', ['--test', '--test-timeout=60000', spec]);
  await withRedis(async (url) => {
    const env = { REDIS_URL: url };
    await project.run('node', ['worker.mjs'], env);
    // With this flag, Node loads the CommonJS files.
    await project.run('node', ['--no-experimental-require-module', 'worker.cjs'], env);
    // This command reads the package's Lua files too.
    await project.bin('nestjs-redis-lock', ['conformance', '--url', url]);
  });
}
