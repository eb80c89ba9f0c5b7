import type { MeterProvider, TracerProvider } from '@opentelemetry/api';
import { assertKnownOptions, throwInvalidOption } from '../shared/invalid-option.js';

/** Options of `openTelemetry`. */
export interface OpenTelemetryOptions {
  /**
   * The value of the attribute `client` on all metrics and spans, which tells several lock clients apart.
   * @default the name from `RedisLockModule.forRoot({ name })`, or `default`
   */
  readonly client?: string;
  /**
   * Whether spans have the lock's key as an attribute. Keys often contain the ID of a user, so check who can read your
   * traces. Metrics never include the key.
   * @default false
   */
  readonly key?: boolean;
  /**
   * Whether to create spans.
   * @default true
   */
  readonly spans?: boolean;
  /**
   * Whether to record metrics.
   * @default true
   */
  readonly metrics?: boolean;
  /**
   * Provides the spans.
   * @default the global one
   */
  readonly tracerProvider?: TracerProvider;
  /**
   * Provides the metrics.
   * @default the one that is global when the client starts
   */
  readonly meterProvider?: MeterProvider;
}

const OWNER = 'openTelemetry';

const isSwitch = (value: unknown): boolean => typeof value === 'boolean';
const has =
  (method: string) =>
  (value: unknown): boolean =>
    typeof (value as Record<string, unknown> | null)?.[method] === 'function';

const CHECKS: Record<keyof OpenTelemetryOptions, readonly [isValid: (value: unknown) => boolean, expected: string]> = {
  client: [(value) => typeof value === 'string' && value.trim() !== '', 'a name'],
  key: [isSwitch, 'true or false'],
  spans: [isSwitch, 'true or false'],
  metrics: [isSwitch, 'true or false'],
  tracerProvider: [has('getTracer'), "a TracerProvider, such as OpenTelemetry's NodeTracerProvider"],
  meterProvider: [has('getMeter'), 'a MeterProvider, such as the one from the OpenTelemetry SDK'],
};

/** @throws LockArgumentError that names the option and what it must be. */
export function checkOptions(options: OpenTelemetryOptions): void {
  assertKnownOptions(options, Object.keys(CHECKS), OWNER);
  for (const [name, value] of Object.entries(options)) {
    const [isValid, expected] = CHECKS[name as keyof OpenTelemetryOptions];
    if (value !== undefined && !isValid(value)) throwInvalidOption(name, value, expected, OWNER);
  }
}
