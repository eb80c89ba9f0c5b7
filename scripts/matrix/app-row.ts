import assert from 'node:assert';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { until } from '../../testkit/until.ts';
import { inStyleOf } from './page-app.ts';
import type { Project } from './project.ts';
import type { AppRow } from './rows.ts';
import { withRedis, withTwoNodes, type RunningApp } from './running-app.ts';
import type { Sources } from './sources.ts';

const template = fileURLToPath(new URL('app', import.meta.url));

/** This spec isn't among the template's files, because this repository doesn't install `@nestjs/config`. */
const CONFIG_SPEC = `import { expect, it } from '@jest/globals';
import { ConfigService } from '@nestjs/config';

it('loads @nestjs/config', () => expect(new ConfigService({ TTL: '5s' }).get('TTL')).toBe('5s'));
`;

/**
 * Builds an app like the one from `nest new`, runs its tests, starts two nodes, and checks locking over HTTP.
 *
 * @param withCli whether to build with `nest build` instead of `tsc`. The Nest CLI takes longer to install than all
 *   other packages together
 */
export async function tryApp(row: AppRow, project: Project, { tarball }: Sources, withCli = true) {
  await writeSources(row, project);
  if ('@nestjs/config' in row.packages) project.write('src/config.spec.ts', inStyleOf(row, CONFIG_SPEC));
  writeSettings(row, project);
  const { '@nestjs/cli': _, ...packages } = row.packages;
  await project.install(withCli ? row.packages : packages, tarball, row.esm ? { type: 'module' } : {});
  await project.run('node', ['one-copy.cjs']);
  if (row.oldest) await tryOptionalPeers(project);
  await (withCli ? project.bin('nest', ['build']) : project.bin('tsc', ['-p', 'tsconfig.build.json']));
  await withRedis((url) => test(row, project, url));
  await lockOverHttp(project, row.bare);
}

async function writeSources(row: AppRow, project: Project) {
  const without = [row.bare && 'health.module.ts', (row.bare ?? row.oldest) && 'metrics.spec.ts'];
  const sources = (await readdir(join(template, 'src'))).filter((name) => !without.includes(name));
  for (const path of ['one-copy.cjs', 'worker.mjs', ...sources.map((name) => `src/${name}`)]) {
    const text = inStyleOf(row, await readFile(join(template, path), 'utf8'));
    project.write(
      path,
      row.bare ? text.replace(/^.*(ScheduleModule|HealthModule|@nestjs\/schedule|@Cron\().*\n/gm, '') : text,
    );
  }
}

function writeSettings({ esm, runner, oldest }: AppRow, project: Project) {
  const nodenext = { module: 'nodenext', moduleResolution: 'nodenext', resolvePackageJsonExports: true };
  const compilerOptions = {
    ...(oldest ? { module: 'commonjs' } : nodenext),
    esModuleInterop: true,
    isolatedModules: true,
    declaration: true,
    emitDecoratorMetadata: true,
    experimentalDecorators: true,
    target: 'ES2023',
    sourceMap: true,
    outDir: './dist',
    rootDir: './src',
    incremental: true,
    skipLibCheck: true,
    strict: true,
    types: ['node'],
  };
  project.write('tsconfig.json', { compilerOptions, include: ['src'] });
  project.write('tsconfig.build.json', { extends: './tsconfig.json', exclude: ['dist', '**/*.spec.ts'] });
  project.write('nest-cli.json', { sourceRoot: 'src', compilerOptions: { deleteOutDir: true } });
  if (runner === 'vitest') {
    const test = "{ globals: true, root: './', include: ['src/**/*.spec.ts'], testTimeout: 60_000 }";
    project.write(
      'vitest.config.ts',
      `import { defineConfig } from 'vitest/config';\nexport default defineConfig({ test: ${test} });\n`,
    );
    return;
  }
  const settings = {
    moduleFileExtensions: ['js', 'json', 'ts'],
    rootDir: 'src',
    testRegex: '.*\\.spec\\.ts$',
    testEnvironment: 'node',
    testTimeout: 60_000,
    transform: { '^.+\\.(t|j)s$': esm ? ['ts-jest', { useESM: true }] : 'ts-jest' },
    ...(esm && { extensionsToTreatAsEsm: ['.ts'], moduleNameMapper: { '^(\\.{1,2}/.*)\\.js$': '$1' } }),
  };
  project.write('jest.config.json', settings);
}

async function test({ esm, runner, packages }: AppRow, project: Project, url: string) {
  const env = { REDIS_URL: url };
  if (runner === 'vitest') {
    await project.bin('vitest', ['run'], env);
    return;
  }
  // Apps from Nest 11 run plain `jest`. Nest 12 ships ES modules, which Jest only loads with this flag.
  const plain = !esm && Number.parseInt(packages['@nestjs/core'], 10) < 12;
  const flags = plain ? [] : ['--experimental-vm-modules'];
  await project.run('node', [...flags, 'node_modules/jest/bin/jest.js'], env);
}

async function tryOptionalPeers(project: Project) {
  project.write('optional-peers.mjs', await readFile(join(template, 'optional-peers.mjs'), 'utf8'));
  await withRedis(async (url) => void (await project.run('node', ['optional-peers.mjs'], { REDIS_URL: url })));
}

async function checkHealth(
  nodes: { ask: (path: string, method: 'GET') => Promise<{ status: number; text: string }> }[],
) {
  for (const { status, text } of await Promise.all(nodes.map((node) => node.ask('health', 'GET')))) {
    if (status !== 200 || JSON.parse(text).details.locks.status !== 'up') throw new Error(`Not healthy: ${text}`);
  }
  for (const { status, text } of await Promise.all(nodes.map((node) => node.ask('health/closed', 'GET')))) {
    if (status !== 503 || JSON.parse(text).details.locks.status !== 'down') throw new Error(`Not down: ${text}`);
  }
}

/** @param isBare the app has no scheduler, so its job is triggered over HTTP */
async function lockOverHttp(project: Project, isBare?: boolean) {
  await withTwoNodes(project, async (nodes, redisUrl) => {
    const answers = await Promise.all([...nodes, ...nodes, ...nodes].map((node) => node.ask('stock/42', 'POST')));
    const taken = answers.map(({ text }) => JSON.parse(text));
    if (taken.some(({ inside }) => inside !== 1) || new Set(taken.map(({ token }) => token)).size !== 6) {
      throw new Error(`The lock did not keep callers apart: ${JSON.stringify(answers)}`);
    }
    if (!isBare) await checkHealth(nodes);
    if (isBare) await Promise.all(nodes.map((node) => node.ask('jobs', 'POST')));
    await until('the job has run', async () => {
      const counts = await Promise.all(nodes.map((node) => node.ask('jobs', 'GET')));
      return counts.some(({ text }) => JSON.parse(text).runs > 0);
    });
    for (const node of nodes) {
      await project.run('node', ['worker.mjs', node.url], { REDIS_URL: redisUrl });
      const guarded = await node.ask('edges/guarded', 'POST');
      assert.deepStrictEqual(JSON.parse(guarded.text), { statusCode: 500, message: 'Internal server error' });
    }
    await Promise.all(nodes.map(checkShutdown));
  });
}

async function checkShutdown(node: RunningApp) {
  const stopped = node.printed(/The request waits for SIGTERM/).then(() => node.stop());
  const [late] = await Promise.all([node.ask('edges/late', 'POST'), stopped]);
  assert.deepStrictEqual(late, { status: 201, text: 'locked' });
  assert.match(node.output, /The last hook got its lock/);
}
