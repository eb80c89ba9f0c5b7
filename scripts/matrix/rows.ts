// The rows of the matrix. Versions are pinned to keep results reproducible, unless they come from the manual.
import { IS_FULL_RUN } from '../../testkit/full-run.mjs';
import { metricsPackages, oldestPeers, oldestTypescript } from './promised.ts';

/** `what`: the description in the results table; `reduced`: whether `--reduced` includes the row. */
export interface Row {
  name: string;
  what: string;
  reduced?: boolean;
}

export type PlainRow = Row & { packages: Record<string, string> };
export type AppRow = (typeof appRows)[number];
export type NewcomerRow = (typeof newcomerRows)[number];
export type ScriptRow = (typeof scriptRows)[number];
export type TypesRow = (typeof typesRows)[number];

const ioredis5 = { ioredis: '5.11.1' };
const ioredis6 = { ioredis: '6.2.0' };
const common = { 'reflect-metadata': '0.2.2', rxjs: '7.8.2', '@types/node': '26.6.13' };

const nest = (nest: string, cli: string) => ({
  '@nestjs/common': nest,
  '@nestjs/core': nest,
  '@nestjs/platform-express': nest,
  '@nestjs/testing': nest,
  '@nestjs/cli': cli,
  'class-transformer': '0.5.1',
  ...common,
});
const nest11 = { ...nest('11.2.16', '11.0.24'), typescript: '5.9.3' };
const core12 = { '@nestjs/common': '12.9.0', '@nestjs/core': '12.9.0' };
const nest12 = { ...nest(core12['@nestjs/core'], '12.1.0'), typescript: '6.0.3' };
// The manual advises version 6 for Nest 11. Only the row `oldest` keeps version 5, which is also supported.
const schedule5 = { '@nestjs/schedule': '5.0.0' };
const schedule6 = { '@nestjs/schedule': '6.1.3' };
const schedule12 = { '@nestjs/schedule': '12.0.5' };
const oldestNest = oldestPeers['@nestjs/core'] ?? '';
const terminus11 = { '@nestjs/terminus': '11.1.1' };
const terminus12 = { '@nestjs/terminus': '12.2.1' };
const config4 = { '@nestjs/config': '4.0.4' };
const config12 = { '@nestjs/config': '12.1.3' };
const jest = { jest: '30.5.2', 'ts-jest': '29.4.16', '@types/jest': '30.0.1' };
const vitest = { vitest: '5.1.2', vite: '8.4.6' };

/**
 * Apps like those from `nest new`. `bare`: has no optional peers. `oldest`: also uses TypeORM and the
 * OpenTelemetry API, and resolves modules as `nest new` 11.0 does, without `exports`.
 */
export const appRows = [
  {
    name: 'oldest',
    what: 'The oldest version of each peer and of TypeScript, CommonJS, Jest with ts-jest',
    esm: false,
    runner: 'jest',
    oldest: true,
    reduced: true,
    packages: {
      ...nest(oldestNest, nest11['@nestjs/cli']),
      typescript: `~${oldestTypescript}.0`,
      ...schedule5,
      ...jest,
      'sql.js': '1.17.0',
      ...oldestPeers,
    },
  },
  {
    name: 'nest11-cjs',
    what: 'Nest 11, CommonJS, Jest with ts-jest, ioredis 5',
    esm: false,
    runner: 'jest',
    reduced: IS_FULL_RUN,
    packages: { ...nest11, ...schedule6, ...terminus11, ...config4, ...metricsPackages, ...ioredis5, ...jest },
  },
  {
    name: 'nest11-esm',
    what: 'Nest 11, ESM, Jest, ioredis 6',
    esm: true,
    runner: 'jest',
    packages: { ...nest11, ...schedule6, ...terminus11, ...config4, ...metricsPackages, ...ioredis6, ...jest },
  },
  {
    name: 'nest12-cjs',
    what: 'Nest 12, CommonJS, Jest with ts-jest, ioredis 6',
    esm: false,
    runner: 'jest',
    packages: { ...nest12, ...schedule12, ...terminus12, ...config12, ...metricsPackages, ...ioredis6, ...jest },
  },
  {
    name: 'nest12-vitest',
    what: 'Nest 12, ESM, vitest, ioredis 6',
    esm: true,
    runner: 'vitest',
    packages: { ...nest12, ...schedule12, ...terminus12, ...config12, ...metricsPackages, ...ioredis6, ...vitest },
  },
  {
    name: 'nest12-jest',
    what: 'Nest 12, ESM, Jest, ioredis 5',
    esm: true,
    runner: 'jest',
    packages: { ...nest12, ...schedule12, ...terminus12, ...config12, ...metricsPackages, ...ioredis5, ...jest },
  },
  {
    name: 'nest12-bare',
    what: 'Nest 12, ESM, vitest, no optional peer',
    esm: true,
    runner: 'vitest',
    bare: true,
    reduced: true,
    packages: { ...nest12, ...ioredis6, ...vitest },
  },
];

/** `cli`: the major version of the Nest CLI. The row installs its latest release, as a newcomer would. */
export const newcomerRows = [
  {
    name: 'newcomer-nest11',
    what: 'An app of `nest new` 11 after README.md and docs/getting-started.md',
    cli: '11',
    esm: false,
    runner: 'jest',
    schedule: '@nestjs/schedule@6',
  },
  {
    name: 'newcomer-nest12',
    what: 'An app of `nest new` 12 after README.md and docs/getting-started.md',
    cli: '12',
    esm: true,
    runner: 'vitest',
    schedule: '@nestjs/schedule',
  },
].flatMap((row) => [
  { ...row, git: false },
  { ...row, git: true, name: `${row.name}-git`, what: `${row.what}, from git` },
]);

const compiler = { typescript: '5.9.3', '@types/node': common['@types/node'] };

/** Projects without Nest. `git`: installs from a git URL; `pnpm`: with that version of pnpm. */
export const scriptRows = [
  {
    name: 'script-git',
    what: 'No Nest, from git with npm, beside TypeORM and BullMQ',
    git: true,
    reduced: IS_FULL_RUN,
    packages: { ...compiler, typeorm: '1.1.4', bullmq: '6.9.14' },
  },
  { name: 'script-pnpm', what: 'No Nest, from git with pnpm', git: true, pnpm: '12.32.0', packages: compiler },
  { name: 'script', what: 'No Nest, from the tarball', reduced: true, packages: compiler },
];

export const typesRows = [
  { name: 'types-5.9', what: 'TypeScript 5.9: nodenext, bundler', typescript: '5.9.3' },
  { name: 'types-6.0', what: 'TypeScript 6.0: nodenext, bundler', typescript: '6.0.3' },
  { name: 'types-7.1', what: 'TypeScript 7.1: nodenext, bundler', typescript: '7.1.2', reduced: IS_FULL_RUN },
];

const grpc = { '@grpc/grpc-js': '1.14.7', '@grpc/proto-loader': '0.8.1' };

/** @param names packages of Nest that are released together */
const ofNest11 = (...names: string[]) =>
  Object.fromEntries(names.map((name) => [`@nestjs/${name}`, nest11['@nestjs/core']]));

export const checksRow = {
  name: 'entry-points-nest11',
  what: `Locks at the entry points of Nest ${nest11['@nestjs/core']}`,
  packages: {
    ...ofNest11('common', 'core', 'microservices', 'platform-express'),
    '@nestjs/event-emitter': '3.1.0',
    ...grpc,
    ...compiler,
    ...common,
    ...ioredis5,
  },
};

export const transportsRow = {
  name: 'transports-nest11',
  what: `An app that takes no lock, on each transport of Nest ${nest11['@nestjs/core']}`,
  reduced: IS_FULL_RUN,
  packages: {
    ...ofNest11('common', 'core', 'microservices', 'websockets', 'platform-express', 'platform-socket.io'),
    // It has fewer releases.
    '@nestjs/platform-ws': '11.2.8',
    'socket.io-client': '4.8.4',
    ws: '8.23.4',
    ...grpc,
    ...compiler,
    ...common,
    ...ioredis5,
  },
};

export const hookOrderRow = {
  name: 'hook-order',
  what: 'The specs of the order of hooks on Nest 12.7, the last version that sorts them by distance alone',
  reduced: IS_FULL_RUN,
  packages: { '@nestjs/common': '12.7.2', '@nestjs/core': '12.7.0', '@nestjs/testing': '12.6.3' },
};

export const tsRestRow = {
  name: 'ts-rest',
  what: 'Locks on the handlers of ts-rest, on Nest 11, the newest that it accepts',
  reduced: IS_FULL_RUN,
  packages: {
    '@nestjs/common': nest11['@nestjs/core'] ?? '',
    '@nestjs/core': nest11['@nestjs/core'] ?? '',
    '@ts-rest/core': '3.52.1',
    '@ts-rest/nest': '3.52.1',
    zod: '3.25.76',
    ...common,
    ...ioredis5,
  },
};

export const drizzleRow = {
  name: 'drizzle-1',
  what: 'Locks inside the transactions of Drizzle 1.0 on MariaDB, imported and required',
  reduced: IS_FULL_RUN,
  packages: { 'drizzle-orm': '1.0.0-rc.6', mysql2: '3.27.0', ...ioredis6 },
};

export const instrumentedRow = {
  name: 'instrumented',
  what: 'The specs of Nest applications and transactions, with the proxies of @nestjs/observe',
};

export const bunRow = {
  name: 'bun',
  what: 'Bun, Nest 12: a lock, a task, an election, the watchdog thread and an imported Drizzle',
  packages: { bun: '1.5.0', 'drizzle-orm': '0.45.4', ...core12, ...common, ...ioredis6 },
};

/** OpenTelemetry's instrumentation doesn't support Nest 12. */
export const tracingRow = {
  name: 'tracing',
  what: 'An app that takes no lock, under OpenTelemetry and Sentry: Nest 11',
  packages: {
    '@nestjs/common': nest11['@nestjs/common'],
    '@nestjs/core': nest11['@nestjs/core'],
    '@nestjs/platform-express': nest11['@nestjs/platform-express'],
    '@nestjs/platform-fastify': '11.2.12',
    '@nestjs/graphql': '13.4.5',
    graphql: '16.16.0',
    typeorm: '1.1.4',
    'sql.js': '1.17.0',
    // The SDK accepts no later minor version.
    '@opentelemetry/api': '1.10',
    '@opentelemetry/context-async-hooks': '3.2.0',
    '@opentelemetry/instrumentation-ioredis': '0.75.0',
    '@opentelemetry/instrumentation-nestjs-core': '0.74.0',
    '@opentelemetry/sdk-trace': '3.2.0',
    '@sentry/nestjs': '11.27.0',
    typescript: nest11.typescript,
    ...common,
    ...schedule6,
    ...ioredis5,
  },
};

/** The packages installed for the type checks: every peer, including the optional ones. */
export const typesPackages = {
  ...core12,
  ...common,
  ...ioredis6,
  ...terminus12,
  typeorm: '1.1.4',
};
