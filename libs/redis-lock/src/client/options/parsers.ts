import { parseDuration, type DurationRule } from '../../shared/duration.js';
import { flagFromText, numberFromText } from '../../shared/env-values.js';
import { throwInvalidOption, assertKnownOptions, type Subject } from '../../shared/invalid-option.js';
import type { BackoffRange } from '../../shared/backoff.js';
import type { ReplicaDemand } from '../../store/lock-store.js';

/**
 * Validates the value of an option. `null` doesn't mean "use the default": a caller that passes it has lost a value
 * somewhere.
 * @throws LockArgumentError that names the option and its subject.
 */
export type Parse<Setting = unknown> = (value: unknown, option: string, subject: Subject) => Setting;

export function duration(rule: DurationRule): Parse<number> {
  return (value, option, subject) => parseDuration(value, option, subject, rule);
}

export const flag: Parse<boolean> = (value, option, subject) => {
  const parsed = flagFromText(value);
  return typeof parsed === 'boolean' ? parsed : throwInvalidOption(option, value, 'true or false', subject);
};

/** The shortest time between two renewals, in ms. */
const MIN_RENEW_MS = 20;

export const renew: Parse<boolean | number> = (value, option, subject) => {
  // Here '1' is a duration.
  const parsed = flagFromText(numberFromText(value));
  return typeof parsed === 'boolean' ? parsed : parseDuration(value, option, subject, { min: MIN_RENEW_MS });
};

export const waiters: Parse<number> = (value, option, subject) => {
  const parsed = numberFromText(value);
  return parsed === Infinity || (Number.isSafeInteger(parsed) && Number(parsed) >= 0)
    ? Number(parsed)
    : throwInvalidOption(option, value, 'a non-negative integer or Infinity', subject);
};

function either<const Choice extends string>(...choices: Choice[]): Parse<Choice> {
  const names = choices.map((choice) => `'${choice}'`);
  const expected = `${names.slice(0, -1).join(', ')} or ${names.at(-1)}`;
  return (value, option, subject) => {
    const parsed = typeof value === 'string' ? value.trim() : value;
    return choices.find((choice) => choice === parsed) ?? throwInvalidOption(option, value, expected, subject);
  };
}

export const onLost: Parse<'throw' | 'warn'> = either('throw', 'warn');

export const release: Parse<'await' | 'background'> = either('await', 'background');

export const watchdog: Parse<'auto' | 'main' | 'thread'> = either('auto', 'main', 'thread');

export const abortSignal: Parse<AbortSignal> = (value, option, subject) => {
  const signal = value as AbortSignal;
  const usable = typeof signal === 'object' && signal !== null && 'aborted' in signal && 'addEventListener' in signal;
  return usable ? signal : throwInvalidOption(option, value, 'an AbortSignal', subject);
};

/** How long to wait for replicas if `timeout` isn't set, in ms. */
export const REPLICAS_TIMEOUT_MS = 100;

export const replicas: Parse<ReplicaDemand | false> = (value, option, subject) => {
  if (flagFromText(value) === false) return false;
  if (typeof value !== 'object' || value === null)
    return throwInvalidOption(option, value, 'false or { ack, timeout }', subject);
  assertKnownOptions(value, ['ack', 'timeout'], subject, { path: `${option}.` });
  const { ack: given, timeout = REPLICAS_TIMEOUT_MS } = value as { ack?: unknown; timeout?: unknown };
  const ack = numberFromText(given);
  if (ack !== 'quorum' && !(Number.isSafeInteger(ack) && Number(ack) >= 1)) {
    return throwInvalidOption(`${option}.ack`, ack, "a positive integer or 'quorum'", subject);
  }
  const timeoutMs = parseDuration(timeout, `${option}.timeout`, subject, { min: 1 });
  return { ack: ack as ReplicaDemand['ack'], timeoutMs };
};

const PREFIX = /^[A-Za-z0-9_.:-]+$/;

export const prefix: Parse<string> = (value, option, client) => {
  if (typeof value === 'string' && PREFIX.test(value)) return value;
  return throwInvalidOption(option, value, 'a name of letters, digits and _ . : -', client);
};

export const BACKOFF = { initial: 50, max: 1_000 } as const;

export const backoff: Parse<BackoffRange> = (value, option, client) => {
  assertKnownOptions(value as object, Object.keys(BACKOFF), client, { path: `${option}.` });
  const { initial = BACKOFF.initial, max = BACKOFF.max } = value as Record<keyof typeof BACKOFF, unknown>;
  const initialMs = parseDuration(initial, `${option}.initial`, client, { min: 1 });
  return { initialMs, maxMs: Math.max(initialMs, parseDuration(max, `${option}.max`, client, { min: 1 })) };
};

export const SHUTDOWN = { drain: 10_000 } as const;

export const shutdown: Parse<number> = (value, option, client) => {
  assertKnownOptions(value as object, Object.keys(SHUTDOWN), client, { path: `${option}.` });
  const { drain = SHUTDOWN.drain } = value as Record<keyof typeof SHUTDOWN, unknown>;
  return parseDuration(drain, `${option}.drain`, client, { min: 0 });
};
