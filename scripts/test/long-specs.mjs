import { IS_FULL_RUN } from '../lib/full-run.mjs';
import { SERVER_VERSIONS } from '../lib/server-versions.mjs';

/** The folders and specs in `test` that `npm run test:long` runs. `npm test` runs all others. */
const LONG = [
  // Campaigns and mutants
  'campaigns/chaos',
  'campaigns/history',
  'campaigns/siege',
  'campaigns/simulation/(mixed|proof|recovery|redis|simulation|ticks)',
  'cli/conformance-rules',
  'engine/promises/other-stores',
  'simpler-locks',
  'store/agreement/many-runs',
  'store/contract/(breaks|lacks)',
  'transactions/held-nesting',
  // Failovers, outages, load, and processes that are stopped or killed
  'client/election/processes',
  'client/health/(refusals|sentinel)',
  'client/inspect/topologies',
  'client/several-keys/(contention|stores)',
  'engine/holding/(blocked|releasing-processes|unreachable)',
  'engine/waiting/many-callers(-leases|-shutdown)?',
  'engine/waiting/recovery',
  'nest/schedule/(recovery-)?processes',
  'store/redis/(connection|faults|foreign-keys)',
  'store/redis/topologies/(cluster|cluster-moves|missing-commands|replicas|sentinel|sentinel-processes|sentinel-race)',
  'store/redis/topologies/(default-replicas|move|sentinel-upgrade)',
  'store/redlock/(exit|faults|processes)',
  'terminus/over-http',
  // A process or a group of servers for each test
  'cli/(conformance|doctor-data|doctor-findings|doctor-healthy|doctor-topologies|topologies|usage)',
  'cli/(dashboard|locks|tasks|terminal)',
  'client/idempotent/cluster',
  'client/tasks/topologies',
  'dashboard/topologies',
  'store/redis/services',
  'store/redis/topologies/cluster-(addresses|certificate)',
  'scripts/(check-install|demo|first-commands|given-servers|no-skips|prepare|servers|topologies|watch)',
  // The example app, except for its start and one route
  'flash-sale/(bad-data|catalogue|foreign-database|instructions|labels|node|openapi|payments|plain-services|queued|queued-redis|rates|report|sale-times|seckill|shutdown|stock|upgrade)',
  // An app for each of many combinations, or with another library
  'nest/entry-points/bullmq-recipe',
  'nest/guest',
  'nest/handlers/(other-interceptors|request-endings)',
  'nest/http/interceptors',
  'nest/idempotent/responses',
  'nest/locked/default-values',
  // Chromium, Prometheus, Valkey, Lua, PostgreSQL
  'dashboard/(accessibility|connection|lock|locks|mount-paths|outage|task-actions|views|support)',
  'flash-sale/page',
  'otel/(prometheus|queries)',
  'store/contract/(valkey|versions)',
  'store/redis/lua-5.4',
  'store/redis/topologies/valkey-rights',
  '(transactions|typeorm)/postgres',
  // The examples in the manual, the packed package, the last release, and stored data
  'docs/(custom-store|examples|getting-started|install-lines|migrating|pages|recipes|testing(-module)?|unit-testing)',
  'package/(api-reference|bundled-app|command-line|links|package|public-surface|store-entry)',
  'releases',
];

/** The long specs that only a full run includes, unless you name them. */
const FULL_ONLY = [
  'campaigns/siege/siege',
  'dashboard/accessibility',
  'flash-sale/page',
  'package/api-reference',
  'scripts/no-skips',
];

/** The specs that a run with `TEST_IOREDIS` leaves out, because they use no ioredis client. */
const WITHOUT_IOREDIS = ['store/agreement'];

/** The slow specs that sit beside their source, by file name. */
const LONG_BESIDE_SOURCE = ['coalescer-property', 'schedule-zones'];

/**
 * The long specs that also run on one of `SERVER_VERSIONS`, as globs. They must start private servers. Except in a full
 * run, the versions between the oldest and the newest get only the contract.
 *
 * @param {string} version
 */
export function specsOn(version) {
  const contract = '**/test/store/contract/versions.spec.ts';
  if (!IS_FULL_RUN && SERVER_VERSIONS.slice(1, -1).includes(version)) return [contract];
  return [
    contract,
    '**/test/store/redis/faults/!(*.serial).spec.ts',
    '**/test/store/redis/connection/degraded.spec.ts',
    '**/test/store/redis/foreign-keys/lock.spec.ts',
  ];
}

const patternOf = (/** @type {string} */ name) => `/test/${name}[./]`;

/** The long suite, as Jest's path patterns. */
export const LONG_SPECS = [...LONG.map(patternOf), ...LONG_BESIDE_SOURCE.map((name) => `/src/.*/${name}[.]`)];

/** What this run leaves out of the long suite, as Jest's path patterns. */
export const OMITTED_SPECS = IS_FULL_RUN ? [] : FULL_ONLY.map(patternOf);

/** What this run leaves out even if you name it, as Jest's path patterns. */
export const IRRELEVANT_SPECS = process.env.TEST_IOREDIS ? WITHOUT_IOREDIS.map(patternOf) : [];
