import { LockArgumentError } from '../../shared/lock.errors.js';
import { throwInvalidOption, subjectOf } from '../../shared/invalid-option.js';
import type { RunOptions } from './lock-options.js';

/** Which run a call shares; see {@link RunOptions.coalesce}. */
export type CoalesceMode = NonNullable<RunOptions['coalesce']>;

/** @throws LockArgumentError for an invalid `coalesce`, and for a lock that several runs could hold at once. */
export function checkCoalesce({ coalesce, permits, mode }: RunOptions, lock: string): CoalesceMode {
  if (coalesce !== 'running' && coalesce !== 'next')
    throwInvalidOption('coalesce', coalesce, "'running' or 'next'", lock);
  const why = 'with "coalesce", which needs an exclusive lock';
  if (permits !== undefined) throwInvalidOption('permits', permits, `omitted ${why}`, lock);
  if (mode === 'read') throwInvalidOption('mode', mode, `'write' or omitted ${why}`, lock);
  return coalesce;
}

/** @throws LockArgumentError */
export function throwCoalesceNeedsOneKey(lock: string): never {
  throw new LockArgumentError(
    `${subjectOf(lock)}: option "coalesce" needs a single key, which names the shared run. Lock other keys inside ` +
      'the call, with "run" or @Locked.',
    lock,
  );
}

/** @throws LockArgumentError if `coalesce` is set where it doesn't apply. */
export function assertNoCoalesce({ coalesce }: RunOptions, where: string, key = where): void {
  if (coalesce === undefined) return;
  throw new LockArgumentError(`${where}: option "coalesce" can only be set on @Locked, run and tryRun.`, key);
}
