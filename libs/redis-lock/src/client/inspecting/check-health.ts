import { warnIfMeantAsSeconds } from '../../shared/duration-unit-warning.js';
import type { LockHealth, LockProblem } from '../../shared/health.js';
import { resolveHealthOptions, type HealthOptions } from '../options/health-options.js';
import type { LockRunner } from '../running/lock-runner.js';

const SHUTDOWN: LockProblem = {
  reason: 'shutdown',
  message: 'This process is shutting down. Send new work to another node.',
};

/** See `LockClient.health`. */
export async function checkHealth({ deps, engine, warnings }: LockRunner, options: HealthOptions): Promise<LockHealth> {
  const { timeoutMs } = resolveHealthOptions(options, deps.settings.commandTimeoutMs);
  warnIfMeantAsSeconds(warnings, options, 'health');
  const { watchdogThread } = deps;
  // Only starting the thread shows whether it can run.
  const starting = engine.isShuttingDown ? undefined : watchdogThread?.startWithin(timeoutMs);
  const health: Omit<LockHealth, 'watchdog'> = engine.isShuttingDown
    ? { status: 'down', roundTripMs: undefined, problems: [SHUTDOWN] }
    : await engine.health.check(timeoutMs);
  // Without a connection, the check needs no I/O.
  if (health.status === 'down') await engine.pacer.pause();
  await starting;
  return { ...health, watchdog: watchdogThread?.isAvailable ? 'thread' : 'main' };
}
