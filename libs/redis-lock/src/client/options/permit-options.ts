import type { LockStore, Share } from '../../store/lock-store.js';
import type { LockOptions } from './lock-options.js';
import { numberFromText } from '../../shared/env-values.js';
import { LockArgumentError } from '../../shared/lock.errors.js';
import { throwInvalidOption } from '../../shared/invalid-option.js';
import { MAX_PERMITS, READER, WRITER } from '../../engine/model/shares.js';
import { catchRejection } from '../../shared/catch-rejection.js';

/** @throws LockArgumentError if the store doesn't support semaphores and read/write locks. */
export function assertSupportsPermits(store: Partial<LockStore>, lock: string): void {
  if ('holders' in store && !store.unsupported?.includes('shares')) return;
  throw new LockArgumentError(
    `Lock "${lock}": this store does not support semaphores or read/write locks (Redlock "nodes" never do). Use ` +
      'a single Redis, Sentinel or Cluster.',
    lock,
  );
}

/** @throws LockArgumentError if `permits`, `take` or `mode` is invalid, or if they contradict each other. */
export function parseShare({ permits, take, mode }: LockOptions, lock: string): Share | undefined {
  if (mode !== undefined) {
    if (mode !== 'read' && mode !== 'write') throwInvalidOption('mode', mode, "'read' or 'write'", lock);
    if (permits !== undefined) throwInvalidOption('permits', permits, 'omitted when "mode" is set', lock);
    if (take !== undefined) throwInvalidOption('take', take, 'omitted when "mode" is set', lock);
    return mode === 'read' ? READER : WRITER;
  }
  if (permits === undefined) {
    if (take !== undefined) throwInvalidOption('take', take, 'omitted unless "permits" is set', lock);
    return undefined;
  }
  const count = take === undefined ? 1 : numberFromText(take);
  if (!isCount(count)) throwInvalidOption('take', take, 'a positive integer', lock);
  if (typeof permits === 'function') return new LiveShare(count, permits, lock);
  return { permits: count, limit: checkPermits(permits, lock, count) };
}

/**
 * Validates the number of permits of a semaphore.
 * @throws LockArgumentError
 */
export function checkPermits(given: unknown, lock: string, take = 1): number {
  const permits = numberFromText(given);
  if (!isCount(permits) || permits > MAX_PERMITS) {
    throwInvalidOption('permits', permits, `a whole number from 1 to ${MAX_PERMITS}`, lock);
  }
  if (take > permits)
    throwInvalidOption('take', take, `a whole number from 1 to ${permits}, the value of "permits"`, lock);
  return permits;
}

/** A share of a semaphore whose number of permits can change. */
class LiveShare implements Share {
  private lastLimit: number;

  /** @throws LockArgumentError */
  constructor(
    readonly permits: number,
    private readonly getLimit: () => number,
    private readonly lock: string,
  ) {
    this.lastLimit = this.readLimit();
  }

  /** Calls the function again, and falls back to the last valid number if it returns an invalid one. */
  get limit(): number {
    try {
      this.lastLimit = this.readLimit();
    } catch {
      // There's no caller to report this to.
    }
    return this.lastLimit;
  }

  private readLimit(): number {
    return checkPermits(catchRejection(this.getLimit()), this.lock, this.permits);
  }
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 1;
}
