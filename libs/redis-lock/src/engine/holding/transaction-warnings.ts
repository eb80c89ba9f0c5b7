import type { LockWarningCode } from '../../shared/warning-codes.js';
import type { LockScope } from './lock-scope.js';

export interface TransactionWarning {
  readonly code: LockWarningCode;
  readonly message: string;
}

const HOLD = 'or call holdLocksUntilCommit(dataSource)';

const EARLY_RELEASES = {
  inside:
    'was released while its database transaction was still open, so the next caller can read the old rows. Take the ' +
    `lock before the transaction begins (put @Locked above @Transactional), ${HOLD}.`,
  unawaited:
    'was released while a database transaction that began under it was still open, so the next caller can read the ' +
    "old rows. Await the commit under the lock. If the transaction doesn't need the lock, start it in locks.detached().",
  passed:
    "was re-entered while another call's database transaction was still open, so this call can read the old rows. " +
    'Await that commit first, or give each transaction its own holdLocks().',
};

export function releasedBeforeCommit(scope: LockScope, how: keyof typeof EARLY_RELEASES): TransactionWarning {
  return { code: 'RELEASED_BEFORE_COMMIT', message: `${lockOf(scope)} ${EARLY_RELEASES[how]}` };
}

export function staleSnapshot(scope: LockScope): TransactionWarning {
  return {
    code: 'STALE_SNAPSHOT',
    message:
      `${lockOf(scope)} guards a read from a REPEATABLE READ snapshot that is older than the lock, so the read misses ` +
      "what the previous holder wrote. Take the lock before the transaction's first query, read with FOR UPDATE, or " +
      'use READ COMMITTED.',
  };
}

export function recordedBeforeCommit(scope: LockScope): TransactionWarning {
  return {
    code: 'RECORDED_BEFORE_COMMIT',
    message:
      `${lockOf(scope)} can record its work as done while its database transaction is still open, so after a rollback ` +
      `a retry would skip the work. Begin the transaction inside the call, ${HOLD}.`,
  };
}

function lockOf({ caller, hold }: LockScope): string {
  return caller ? `${caller.name}: the lock "${hold.key.text}"` : `Lock "${hold.key.text}"`;
}
