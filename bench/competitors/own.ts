import { pathToFileURL } from 'node:url';
import { join } from 'node:path';
import { ttlMs } from './ttl.ts';
import { UnavailableError } from './unavailable.ts';

/**
 * @param {string} lib
 * @param {string} [entry]
 */
export function importLibrary(lib, entry = 'index.js') {
  return import(pathToFileURL(join(lib, 'dist/esm', entry)).href);
}

/**
 * @param {string} url
 * @param {import('./index.ts').OpenOptions} options
 * @param {object} [acquireOptions]
 * @param {object} [clientOptions]
 * @returns {Promise<import('./index.ts').LockUser>}
 */
async function open(url, { lib, cluster }, acquireOptions, clientOptions) {
  const { createLockClient } = await importLibrary(lib);
  const connection = cluster ? { cluster } : url;
  const client = createLockClient({ connection, ttl: ttlMs, wait: Infinity, ...clientOptions });
  try {
    const handle = await client.acquire('open', acquireOptions);
    await handle.release();
  } catch (error) {
    await client.close();
    if (error instanceof Error && error.name === 'LockArgumentError') throw new UnavailableError(error.message);
    throw error;
  }
  return {
    async acquire(key) {
      const handle = await client.acquire(key, acquireOptions);
      return () => handle.release();
    },
    close: () => client.close(),
  };
}

/** @type {import('./index.ts').Competitor} */
export const own = {
  name: 'nestjs-redis-lock',
  group: 'own',
  open: (url, options) => open(url, options),
};

/** @type {import('./index.ts').Competitor} */
export const ownFair = {
  name: 'nestjs-redis-lock, fair',
  group: 'own',
  open: (url, options) => open(url, options, { fair: true }),
};

/**
 * The same competitor on the build that `--baseline` names.
 *
 * @param {import('./index.ts').Competitor} competitor
 */
export function baselineOf(competitor) {
  return { ...competitor, name: competitor.name.replace(own.name, 'baseline') };
}

export const baseline = baselineOf(own);

/** The competitor that a baseline is compared with. Other names stay as they are. @param {string} name */
export function currentOf(name) {
  return name.replace(baseline.name, own.name);
}

/** @type {import('./index.ts').Competitor} */
export const ownReplicated = {
  name: 'nestjs-redis-lock, replicas',
  group: 'replicated',
  open: (url, options) => open(url, options, { replicas: { ack: 1, timeout: '3s' } }),
};

/** @type {import('./index.ts').Competitor} */
export const ownMetrics = {
  name: 'nestjs-redis-lock, metrics',
  group: 'metrics',
  async open(url, options) {
    const sdk = await import('@opentelemetry/sdk-metrics');
    const { openTelemetry } = await importLibrary(options.lib, 'otel/index.js');
    const exporter = new sdk.InMemoryMetricExporter(sdk.AggregationTemporality.CUMULATIVE);
    const meterProvider = new sdk.MeterProvider({ readers: [new sdk.PeriodicExportingMetricReader({ exporter })] });
    return open(url, options, undefined, { telemetry: openTelemetry({ meterProvider, spans: false }) });
  },
};
