// Run it as `npm test` does: native ESM needs Node's --experimental-vm-modules.
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { SERVER_VERSIONS } from './testkit/servers/server-versions.mjs';
import { SWC_OPTIONS } from './testkit/swc-options.ts';
import { SPECS_ON_VERSIONS } from './scripts/test/long-specs.ts';

const here = (/** @type {string} */ path) => fileURLToPath(new URL(path, import.meta.url));

/** @type {import('jest').Config} */
const common = {
  roots: ['libs/redis-lock/src', 'libs/redis-lock/page', 'apps/flash-sale/src', 'test'].map(here).filter(existsSync),
  cacheDirectory: here('node_modules/.cache/jest'),
  injectGlobals: false,
  globalSetup: here('test/support/jest/global-setup.mjs'),
  globalTeardown: here('test/support/jest/global-teardown.mjs'),
  setupFiles: [here('test/support/jest/seed-random.ts'), here('test/support/jest/collect-warnings.ts')],
  setupFilesAfterEnv: [
    here('test/support/jest/expect-assertions.ts'),
    ...(process.env.TEST_INSTRUMENTED ? [here('test/support/jest/instrument.ts')] : []),
  ],
  testEnvironment: here('test/support/jest/environment.mjs'),
  extensionsToTreatAsEsm: ['.ts'],
  moduleFileExtensions: ['ts', 'js', 'mjs', 'cjs', 'json', 'node'],
  moduleNameMapper: {
    '^(\\.{1,2}/.*)\\.js$': '$1',
    '^nestjs-redis-lock$': here('libs/redis-lock/src/index.ts'),
    '^nestjs-redis-lock/(\\w+)$': here('libs/redis-lock/src/$1/index.ts'),
    // A spec that needs both versions imports `ioredis5` and `ioredis6`. See testkit/switch-ioredis.ts.
    '^ioredis6$': ['node_modules/ioredis6', 'node_modules/ioredis'].map(here),
  },
  // Inline maps would more than double the text that each spec has to read and parse.
  transform: { '^.+\\.ts$': ['@swc/jest', { ...SWC_OPTIONS, sourceMaps: true }] },
};

/** @type {import('jest').Config} */
export default {
  testTimeout: 60_000,
  // More at once than a small machine has cores: much of the time a test waits.
  maxWorkers: 5,
  // Modules of specs that are over stay in memory; a worker that has too many of them is replaced.
  workerIdleMemoryLimit: '700MB',
  // A worker needs more than the default 500 ms to free its memory. environment.mjs finds what a spec leaves open.
  workerGracefulExitTimeout: 10_000,
  // For `npm test -- --coverage`. V8 leaves the code as it is, and the library reads parameter names from source text.
  coverageProvider: 'v8',
  collectCoverageFrom: ['libs/redis-lock/src/**/*.ts', '!**/*.{spec,d}.ts'],
  coverageReporters: ['text-summary', 'lcov'],
  testSequencer: here('scripts/test/longest-first.cjs'),
  projects: [
    { ...common, displayName: 'parallel', testMatch: ['**/!(*.serial).spec.ts', '!**/contract/versions.long.spec.ts'] },
    ...SERVER_VERSIONS.map((version) => ({
      ...common,
      displayName: version,
      testMatch: SPECS_ON_VERSIONS,
      testEnvironmentOptions: { env: { TEST_SERVER: version } },
    })),
    // What keeps several processes busy or measures time has the machine to itself.
    {
      ...common,
      displayName: 'serial',
      testMatch: ['**/*.serial.spec.ts'],
      runner: here('scripts/test/serial-runner.cjs'),
    },
  ],
};
