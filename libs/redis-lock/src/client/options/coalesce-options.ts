import { argumentError, throwInvalidOption, type Subject } from '../../shared/invalid-option.js';
import type { RunOptions } from './lock-options.js';

/** Which run a call shares; see {@link RunOptions.coalesce}. */
export type CoalesceMode = NonNullable<RunOptions['coalesce']>;

/** @throws LockArgumentError for an invalid `coalesce`, and for a lock that several runs could hold at once. */
export function checkCoalesce({ coalesce, permits, mode }: RunOptions, subject: Subject): CoalesceMode {
  if (coalesce !== 'running' && coalesce !== 'next')
    throwInvalidOption('coalesce', coalesce, "'running' or 'next'", subject);
  const why = 'with "coalesce", which needs an exclusive lock';
  if (permits !== undefined) throwInvalidOption('permits', permits, `omitted ${why}`, subject);
  if (mode === 'read') throwInvalidOption('mode', mode, `'write' or omitted ${why}`, subject);
  return coalesce;
}

/** @throws LockArgumentError */
export function throwCoalesceNeedsOneKey(subject: Subject): never {
  throw argumentError(
    subject,
    'option "coalesce" needs a single key, which names the shared run. Lock other keys inside the call, with "run" ' +
      'or @Locked.',
  );
}

/** @throws LockArgumentError */
export function throwCoalesceNeedsValue(subject: Subject): never {
  throw argumentError(
    subject,
    'work with "coalesce" resolved to an Observable, which each caller would run again. Await it in the work, with ' +
      "lastValueFrom. If the Observable is shared or has run already, set returns: 'promise' on the decorator. With " +
      'locks.run, return such an Observable inside an object.',
  );
}

/** @throws LockArgumentError if `coalesce` is set where it doesn't apply. */
export function assertNoCoalesce({ coalesce }: RunOptions, subject: Subject): void {
  if (coalesce === undefined) return;
  throw argumentError(subject, 'option "coalesce" can only be set on @Locked, run and tryRun.');
}
