import { parseDuration, RETENTION, type Duration } from '../../../shared/duration.js';
import { assertNotSeconds } from '../../../shared/duration-unit-warning.js';
import { numberFromText } from '../../../shared/env-values.js';
import { LockArgumentError } from '../../../shared/lock.errors.js';
import type { AccessOptions } from '../../options/lock-options.js';
import { throwInvalidOption } from '../../../shared/invalid-option.js';

/**
 * Options of a scheduled task. `wait` defaults to 0, a single attempt to get the lock.
 *
 * Keep `ttl` well above 1 s. After downtime, the library counts the runs that the task has missed, and that can block
 * the event loop for up to a second.
 */
export interface TaskOptions extends Omit<AccessOptions, 'signal'> {
  /**
   * How late a missed run may still start. If no node started the task when it was due, as during a deploy, a node runs
   * it later, within this time. If several runs were missed, only the latest is made up for. The task needs a cron
   * schedule. The option is off by default, because a late or second run could do harm.
   */
  catchUp?: Duration;
  /**
   * How many times each scheduled run may be attempted, from 1 to 1,000. A run is retried if it throws or its node
   * dies, so with more than one attempt, the work must be safe to repeat. The task needs a cron schedule.
   * @default 1
   */
  attempts?: number;
  /**
   * The delay before the first retry after a run throws. It doubles with each retry, up to 60 times this value.
   * @default '1s'
   */
  retryDelay?: Duration;
  /**
   * A function that says whether this node may run the task now. It must return true or false synchronously. If it
   * returns false or throws, this node leaves the run to the other nodes. If no node takes a scheduled run, that run is
   * reported as missed.
   *
   * The function is called before every run: a scheduled run, a catch-up, a retry, a direct call of the method, and
   * `runTask`.
   * @default this node may always run the task
   */
  when?: () => boolean;
}

/** What a task does about missed ticks and failed runs. */
export interface Recovery {
  /** 0 without `catchUp`. */
  readonly catchUpMs: number;
  readonly attempts: number;
  readonly retryDelayMs: number;
  /** How late a node may start a tick that has fired on that node, even without `catchUp`. */
  readonly graceMs: number;
}

/** The options that tasks have and locks don't. */
export const TASK_OPTIONS = ['catchUp', 'attempts', 'retryDelay', 'when'] as const;

const MAX_ATTEMPTS = 1_000;

/** How long to wait after an attempt has failed, in ms. */
export function retryDelayAfter(attempt: number, recovery: Recovery | undefined): number {
  return (recovery?.retryDelayMs ?? 0) * Math.min(60, 2 ** (attempt - 1));
}

/**
 * Returns undefined if neither `catchUp` nor `attempts` is set.
 * @throws LockArgumentError for an invalid value.
 */
export function resolveRecovery(
  { catchUp, attempts, retryDelay }: TaskOptions,
  graceMs: number,
  where: string,
): Recovery | undefined {
  if (retryDelay !== undefined && attempts === undefined) {
    throw new LockArgumentError(`${where}: option "retryDelay" needs "attempts". Set both, or neither.`, where);
  }
  if (catchUp === undefined && attempts === undefined) return undefined;
  const count = attempts === undefined ? 1 : numberFromText(attempts);
  if (typeof count !== 'number' || !Number.isInteger(count) || count < 1 || count > MAX_ATTEMPTS) {
    throwInvalidOption('attempts', attempts, `a whole number from 1 to ${MAX_ATTEMPTS}`, where);
  }
  const catchUpMs = catchUp === undefined ? 0 : parseDuration(catchUp, 'catchUp', where, RETENTION);
  assertNotSeconds('catchUp', catchUp, where);
  const retryDelayMs = parseDuration(retryDelay ?? 1_000, 'retryDelay', where, { min: 1, max: 86_400_000 });
  return { catchUpMs, attempts: count, retryDelayMs, graceMs };
}

/** The message for a task that has `catchUp` or `attempts`, but no ticks. */
export function needsCronMessage(where: string): string {
  return `${where}: "catchUp" and "attempts" need a cron schedule. Use @Cron on the same method, or locks.guard with a CronJob, or remove these options.`;
}
