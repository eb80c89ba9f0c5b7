import { createNoopMeter, diag, type Meter, type MeterProvider } from '@opentelemetry/api';
import { ClientMetrics } from './client-metrics.js';
import { createInstruments, type Instruments } from './instruments.js';
import { SCOPE } from './scope.js';

/** One set of instruments per meter, whatever number of clients report to it. */
const byMeter = new WeakMap<Meter, LockMetrics>();

/** The metrics of all clients that report to one meter. */
class LockMetrics {
  private readonly instruments: Instruments;
  private readonly clients = new Map<string, ClientMetrics>();

  constructor(meter: Meter) {
    this.instruments = createInstruments(meter);
    const { acquireDuration, holdDuration, commandDuration, ...observables } = this.instruments;
    // Lives as long as the meter: the last counts of a client are collected after it has closed.
    meter.addBatchObservableCallback((result) => {
      for (const client of this.clients.values()) client.observe(result);
    }, Object.values(observables));
  }

  of(client: string): ClientMetrics {
    let metrics = this.clients.get(client);
    if (!metrics) this.clients.set(client, (metrics = new ClientMetrics(this.instruments, client)));
    return metrics;
  }
}

/** Returns the metrics of a client; undefined if no meter provider is registered. */
export function metricsOf(client: string, provider: MeterProvider): ClientMetrics | undefined {
  const meter = provider.getMeter(SCOPE);
  if (meter === createNoopMeter()) {
    diag.warn(
      'nestjs-redis-lock: no meter provider is registered, so there are no metrics. Start the SDK before the app.',
    );
    return undefined;
  }
  let metrics = byMeter.get(meter);
  if (!metrics) byMeter.set(meter, (metrics = new LockMetrics(meter)));
  return metrics.of(client);
}
