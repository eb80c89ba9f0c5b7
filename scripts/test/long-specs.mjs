/** The folders and specs in `test` that `npm run test:long` runs. `npm test` runs all others. */
const LONG = [
  // Campaigns and mutants
  'articles',
  'campaigns/chaos',
  'campaigns/history',
  'campaigns/random-callers/(broken-stores|memory|redis)',
  'campaigns/siege',
  'campaigns/simulation/(proof|redis|simulation|ticks)',
  'cli/conformance-rules',
  'store/contract/breaks',
  // Failovers, outages, load, and processes that are stopped or killed
  'client/election/processes',
  'client/health/sentinel',
  'client/inspect/topologies',
  'client/several-keys/contention',
  'engine/holding/releasing-processes',
  'engine/waiting/many-callers(-leases|-shutdown)?',
  'flash-sale/(node|queued-redis)',
  'nest/schedule/(recovery-)?processes',
  'store/redis/(connection|faults|foreign-keys)',
  'store/redis/topologies/(cluster|cluster-moves|missing-commands|sentinel|sentinel-processes|sentinel-race)',
  'store/redlock/(faults|processes)',
  // A process or a group of servers for each test
  'cli/(conformance|doctor-data|doctor-findings|doctor-topologies|topologies|usage)',
  'store/redis/ioredis-6/(contract|topologies)',
  'store/redis/services',
  'scripts/topologies',
  // One app, started with and without the module
  'nest/guest',
  // Chromium, Prometheus, Valkey, Lua, PostgreSQL
  'dashboard/(accessibility|connection|lock|locks|mount-paths|task-actions|views|support)',
  'flash-sale/page',
  'otel/(prometheus|queries)',
  'store/contract/(valkey|versions)',
  'store/redis/lua-5.4',
  'store/redis/topologies/valkey-rights',
  'transactions/postgres',
  // The examples in the manual, the packed package, and earlier releases
  '(docs|docs-run|getting-started)',
  'package/(api-reference|command-line|links|package|store-entry)',
  'releases',
  'store/redis/rolling-upgrade',
];

/** Those of them that also run on each of `SERVER_VERSIONS`, as globs. They must start private servers. */
export const ON_EACH_VERSION = [
  '**/test/store/contract/versions.spec.ts',
  '**/test/store/redis/faults/!(*.serial).spec.ts',
  '**/test/store/redis/connection/degraded.spec.ts',
  '**/test/store/redis/foreign-keys/lock.spec.ts',
];

/** The same as Jest's path patterns. */
export const LONG_SPECS = LONG.map((name) => `/test/${name}[./]`);
