// What telemetry costs: `node bench/telemetry.mjs [rounds]`, after `npm run build`. Each round runs the same locks with and
// without metrics of OpenTelemetry, one after the other. It starts a private Redis.
import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics';
import { createLockClient } from 'nestjs-redis-lock';
import { openTelemetry } from 'nestjs-redis-lock/otel';
import { startRedis } from '../scripts/lib/servers.mjs';

const ROUNDS = Number(process.argv[2] ?? 20);
/** Histograms take every value at first, and a sample later: see docs/monitoring.md. */
const WARM_UP_MS = 600;
const MEASURED_MS = 700;

/** @typedef {import('nestjs-redis-lock').LockClient} LockClient */

/**
 * Locks and releases until a time, with several callers at once.
 *
 * @param {LockClient} locks
 * @param {number} callers
 * @param {(caller: number, n: number) => string} keyOf
 * @param {number} until
 */
async function work(locks, callers, keyOf, until) {
  let count = 0;
  const one = async (/** @type {unknown} */ _, /** @type {number} */ caller) => {
    for (let n = 0; performance.now() < until; n++) {
      await locks.run(keyOf(caller, n), () => undefined, { wait: '1m' });
      count++;
    }
  };
  await Promise.all(Array.from({ length: callers }, one));
  return count;
}

const WORKS = /** @type {const} */ ([
  ['one caller, new keys', 1, (/** @type {number} */ _, /** @type {number} */ n) => `order:${n}`],
  ['64 callers, a key each', 64, (/** @type {number} */ caller) => `order:${caller}`],
  ['64 callers, one key', 64, () => 'stock'],
]);

const exporter = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
const readers = [new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: 5_000 })];
const meterProvider = new MeterProvider({ readers });
const redis = await startRedis();
const telemetry = openTelemetry({ meterProvider, spans: false });
const clients = {
  without: createLockClient({ connection: redis.url, prefix: 'without' }),
  metrics: createLockClient({ connection: redis.url, prefix: 'metrics', telemetry }),
};

for (const [name, callers, keyOf] of WORKS) {
  const ratios = [];
  for (let round = 0; round < ROUNDS; round++) {
    const cpu = { without: 0, metrics: 0 };
    const order = /** @type {const} */ (round % 2 ? ['without', 'metrics'] : ['metrics', 'without']);
    for (const each of order) {
      await work(clients[each], callers, keyOf, performance.now() + WARM_UP_MS);
      const before = process.cpuUsage();
      const count = await work(clients[each], callers, keyOf, performance.now() + MEASURED_MS);
      const { user, system } = process.cpuUsage(before);
      cpu[each] = (user + system) / count;
    }
    ratios.push(cpu.metrics / cpu.without);
  }
  const median = ratios.sort((a, b) => a - b)[ROUNDS >> 1] ?? 0;
  process.stdout.write(`${name}: ${median.toFixed(3)} × the CPU of the same locks without telemetry\n`);
}
await Promise.all(Object.values(clients).map((client) => client.close()));
await meterProvider.shutdown();
await redis.stop();
