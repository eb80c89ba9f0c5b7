import { pathToFileURL } from 'node:url';
import { join } from 'node:path';
import type { Competitor, LockUser, OpenOptions } from './index.ts';
import { ttlMs } from './ttl.ts';
import { UnavailableError } from './unavailable.ts';

export function importLibrary(lib: string, entry = 'index.js') {
  return import(pathToFileURL(join(lib, 'dist/esm', entry)).href);
}

async function open(
  url: string,
  { lib, cluster }: OpenOptions,
  acquireOptions?: object,
  clientOptions?: object,
): Promise<LockUser> {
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

export const own: Competitor = {
  name: 'nestjs-redis-lock',
  group: 'own',
  open: (url, options) => open(url, options),
};

export const ownFair: Competitor = {
  name: 'nestjs-redis-lock, fair',
  group: 'own',
  open: (url, options) => open(url, options, { fair: true }),
};

/** The same competitor on the build that `--baseline` names. */
export function baselineOf(competitor: Competitor) {
  return { ...competitor, name: competitor.name.replace(own.name, 'baseline') };
}

export const baseline = baselineOf(own);

/** The competitor that a baseline is compared with. Other names stay as they are. */
export function currentOf(name: string) {
  return name.replace(baseline.name, own.name);
}

export const ownReplicated: Competitor = {
  name: 'nestjs-redis-lock, replicas',
  group: 'replicated',
  open: (url, options) => open(url, options, { replicas: { ack: 1, timeout: '3s' } }),
};

export const ownMetrics: Competitor = {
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
