#!/usr/bin/env node
// Tests a copy of the checkout on the newest release of each package that `PEERS` matches, whatever is pinned.
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { CheckoutCopy } from '../../testkit/checkout-copy.ts';
import { lineOf } from '../../testkit/counts.ts';

const PEERS =
  /^(@nestjs(-cls)?\/.+|@opentelemetry\/.+|bullmq|cron|drizzle-orm|ioredis|nestjs-cls|typeorm(-transactional)?)$/;

const ORM_PACKAGES = 'testkit/orms/packages';

// The long specs of those packages, and of the undocumented members that docs/internals/undocumented-members.md lists.
const CONNECTION_SPECS = [
  'private-members',
  'sentinel',
  'cluster',
  'failover',
  'connection/rotation',
  'connection/unreachable',
  'missing-commands',
];
const FRAMEWORK_SPECS = [
  'entry-points/bullmq-recipe',
  'test/nest/without-locks',
  'nest/http/interceptors',
  'nest/handlers/other-interceptors',
  'nest/handlers/request-endings',
  'nest/idempotent/responses',
  'nest/schedule/.*processes',
  'schedule-zones',
  'monitoring/(prometheus|queries)',
  'transactions/(held-nesting|postgres[.]|orms/)',
];

// With this flag, Node keeps async contexts on its resources, where the library has to find them.
const NO_FRAMES = '--no-async-context-frame';
const CONTEXT_SPECS = ['shared/.*-context', 'transactions/holding'];

// The newest Nest of each major version, and the newest compatible tracers and Bun.
const MATRIX_ROWS = ['newcomer-nest11', 'newcomer-nest12', 'transports-nest11', 'tracing', 'bun'];

const STEPS = [
  ['npm', 'test'],
  ['npm', 'test', '--', ...CONNECTION_SPECS, ...FRAMEWORK_SPECS],
  ['env', 'TEST_IOREDIS=5', 'npm', 'test', '--', ...CONNECTION_SPECS],
  ['env', `NODE_OPTIONS=${NO_FRAMES}`, 'npm', 'test', '--', ...CONTEXT_SPECS],
  ['npm', 'run', 'matrix', '--', '--latest', '--only', MATRIX_ROWS.join(',')],
];

const PRISMA_DRIVER = '@prisma/orm-postgres';

/** Prisma's command refuses any other version of the driver than its own, and the driver may be released first. */
function driverOfNewestPrisma(): string {
  const json = execFileSync('npm', ['view', 'prisma@latest', 'dependencies', '--json'], { encoding: 'utf8' });
  return JSON.parse(json)[PRISMA_DRIVER];
}

const copy = await CheckoutCopy.make();
const manifest = (folder: string) => JSON.parse(readFileSync(join(copy.folder, folder, 'package.json'), 'utf8'));
const pinned = { ...manifest('.').devDependencies, ...manifest('apps/flash-sale').dependencies };
const peers = Object.keys(pinned).filter((name) => PEERS.test(name));
const newest = peers.map((name) => `${name}@latest`);
const install = ['install', '--save-dev', '--force', '--workspaces', '--include-workspace-root', '--loglevel=error'];
if ((await copy.run('npm', [...install, '--no-audit', ...newest, 'ioredis5@npm:ioredis@5'])) !== 0) process.exit(1);
// @nestjs/schedule pins its own copy of cron, and the specs need it to use the same copy as they do.
rmSync(join(copy.folder, 'node_modules/@nestjs/schedule/node_modules/cron'), { recursive: true, force: true });

// The other ORMs have a folder of their own, where Prisma 6 and 7 and TypeORM 0.3 keep their major version.
const ranges: Record<string, string> = { [PRISMA_DRIVER]: driverOfNewestPrisma(), 'typeorm-0.3': 'npm:typeorm@0.3' };
for (const workspace of ['.', 'prisma6', 'prisma7', 'prisma8']) {
  const range = { prisma6: '6', prisma7: '7' }[workspace] ?? 'latest';
  const names = Object.keys(manifest(join(ORM_PACKAGES, workspace)).dependencies).map(
    (name) => `${name}@${ranges[name] ?? range}`,
  );
  const where = ['--prefix', ORM_PACKAGES, ...(workspace === '.' ? [] : ['--workspace', workspace])];
  if ((await copy.run('npm', ['install', '--package-lock-only', '--no-audit', ...where, ...names])) !== 0)
    process.exit(1);
}
if ((await copy.run('node', ['scripts/setup/index.mjs', '--test-servers'])) !== 0) process.exit(1);

const counts = { passed: 0, failed: 0 };
for (const step of STEPS) {
  const [program = '', ...args] = step;
  console.log(`\n== ${step.join(' ')}`);
  counts[(await copy.run(program, args)) === 0 ? 'passed' : 'failed']++;
}
console.log(`\n${peers.map((name) => `${name} ${manifest(`node_modules/${name}`).version}`).join('\n')}`);
console.log(`\nSteps: ${lineOf(counts)}`);
if (counts.failed > 0) process.exitCode = 1;
