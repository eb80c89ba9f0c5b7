import { parseDuration, type Duration } from '../../shared/duration.js';
import { assertKnownOptions } from '../../shared/invalid-option.js';

/** Options of a health check. */
export interface HealthOptions {
  /**
   * How long Redis may take to reply. After that, it counts as unreachable.
   * @default `commandTimeout`, which is 1 s by default
   */
  timeout?: Duration;
}

/** @throws LockArgumentError */
export function resolveHealthOptions(options: HealthOptions, commandTimeoutMs: number): { readonly timeoutMs: number } {
  assertKnownOptions(options, ['timeout'], 'health');
  const { timeout = commandTimeoutMs } = options;
  return { timeoutMs: parseDuration(timeout, 'timeout', 'health', { min: 1 }) };
}
