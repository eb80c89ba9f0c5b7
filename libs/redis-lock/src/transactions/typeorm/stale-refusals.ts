// A read under a lock is stale if its snapshot is older than that lock. If the transaction's callback awaits the locked
// call, the read throws, before the work can act on it. If not, nobody would catch that error or repeat the work, so
// the read passes, and the writes after it throw instead.
import type { LockScope } from '../../engine/holding/lock-scope.js';
import { currentEvent, eventStep, guardingScopes } from '../../engine/holding/scope-context.js';
import { LockTransactionError } from '../../shared/lock.errors.js';
import { Enlistment, rowGuardsOf } from '../holding/enlistment.js';
import { LOCK_FIRST } from '../holding/warnings.js';
import type { RunnerTransaction, Sender } from './runner-transaction.js';

/**
 * Statements in a transaction come from its own work, or from the listeners of an event that it emits. Each is a
 * *sender*, with an ID: this one for the own work, and for listeners the step at which their event was emitted.
 */
const OWN_WORK = 0;

/**
 * The calls under which a stale read was tried, by sender. Such a call may catch the error, take it for "not found",
 * and insert a row. So its later writes are refused too.
 */
const staleCalls = new WeakMap<LockScope, Map<number, Error>>();

interface StaleCause {
  /** The decorated method inside which the transaction began, if any. */
  readonly beganIn: string | undefined;
  readonly isLevelKnown: boolean;
}

/**
 * Whether a lock guards what the caller reads in a transaction. A listener may call `acquire()` while its emitter's
 * transaction is open. Such a lock has no async context, so it's tied to every statement of that transaction. But the
 * emitter doesn't rely on it, so its reads must not be refused for that lock.
 */
export function guardsCaller(guard: LockScope, transaction: RunnerTransaction): boolean {
  return isListenerIn(transaction) || (Enlistment.find(guard)?.eventStep ?? 0) < transaction.beganAt;
}

/**
 * Called right before a read from an old snapshot is sent.
 * @param cause for the error's message.
 * @throws LockTransactionError if the call is awaited.
 */
export function onStaleRead(guard: LockScope, transaction: RunnerTransaction, cause: StaleCause): void {
  const isListener = isListenerIn(transaction);
  const throws = !isListener && !seemsUnawaited(guard, transaction);
  const refusal = staleReadError(guard, throws, isListener, cause);
  // A listener without a lock of its own reads under its emitter's. The refusal is noted for that listener alone, so
  // that the emitter's writes still pass.
  const reader = isListener && guard.enteredAt < eventStep() ? eventStep() : OWN_WORK;
  staleCalls.getOrInsertComputed(guard, () => new Map()).set(reader, refusal);
  if (throws) throw transaction.refuse(refusal);
  senderIn(transaction).refusal = refusal;
  // The event has a function, as in `emit('quote', { reply })`, through which the listener may pass on what it has
  // read. So refuse the emitter's writes too.
  if (currentEvent()?.hasCallback) senderIn(transaction, OWN_WORK).refusal = refusal;
}

/**
 * Called right before a write is sent, inside or outside a transaction.
 * @throws LockTransactionError if it may rest on a stale read, or belongs to a transaction that can't commit.
 */
export function onWrite(transaction: RunnerTransaction | undefined): void {
  if (isUnguarded(transaction)) {
    if (transaction) senderIn(transaction, OWN_WORK).hasWritten = true;
    return;
  }
  const steps = currentEvent()?.steps ?? [];
  // A listener may emit another event, and pass on stale rows in it. So a write outside a transaction is refused if any
  // listener in that chain has read some. For a write in a transaction, only the chain's reads in that same transaction
  // count (see below), because a new transaction has a new snapshot.
  const readers = transaction ? [OWN_WORK] : [OWN_WORK, ...steps];
  const ofCall = rowGuardsOf()
    .map((call) => refusalOf(call, readers))
    .find(Boolean);
  if (!transaction) {
    if (ofCall) throw ofCall;
    return;
  }
  // A stale read passes if its call seems unawaited, but a stack trace can miss an `await`. The transaction's work may
  // have the result after all, so nothing more may be written or committed.
  const ofWork = transaction.refusal ?? transaction.senders.get(OWN_WORK)?.refusal;
  if (ofWork) throw transaction.refuse(ofWork);
  const sender = senderIn(transaction);
  // A listener may have passed a stale row on in another event, so the listeners that led to this one count too.
  const chain = [sender, ...steps.flatMap((step) => transaction.senders.get(step) ?? [])];
  const refusal = ofCall ?? chain.find((each) => each.refusal)?.refusal;
  // If these senders have written before, refusing only this write would commit half of their work. So prevent the
  // commit too.
  if (refusal && chain.some(({ hasWritten }) => hasWritten)) transaction.refuse(refusal);
  if (refusal) throw refusal;
  sender.hasWritten = true;
}

/** Whether nothing can refuse a write. That holds for most, which are outside any lock and event. */
function isUnguarded(transaction: RunnerTransaction | undefined): boolean {
  if (currentEvent() || guardingScopes().length > 0) return false;
  return !transaction?.refusal && !transaction?.senders.get(OWN_WORK)?.refusal;
}

function refusalOf(call: LockScope, readers: readonly number[]): Error | undefined {
  const stale = readers.map((reader) => staleCalls.get(call)?.get(reader)).find(Boolean);
  // One of two parallel calls is refused, and their transaction is rolled back. The other call goes on, and its write
  // would now commit by itself, so it's refused too.
  const used = Enlistment.find(call)?.footprint.used;
  return stale ?? used?.find(({ refusal, beganAt }) => refusal && beganAt < call.enteredAt)?.refusal;
}

function isListenerIn({ beganAt }: RunnerTransaction): boolean {
  return eventStep() > beganAt;
}

function senderIn(transaction: RunnerTransaction, key = isListenerIn(transaction) ? eventStep() : OWN_WORK): Sender {
  return transaction.senders.getOrInsert(key, {});
}

/** Without a callback, nothing shows which calls a transaction awaits, so all of them count as awaited. */
function seemsUnawaited(guard: LockScope, transaction: RunnerTransaction): boolean {
  const tie = Enlistment.find(guard)?.footprint.ties.get(transaction);
  return transaction.hasCallback && tie !== undefined && tie.kind !== 'statement' && !tie.isAwaited;
}

function staleReadError(guard: LockScope, isRead: boolean, isListener: boolean, cause: StaleCause): Error {
  const { beganIn, isLevelKnown } = cause;
  const what = isRead ? 'a read was refused, because it would come' : 'a write was refused, because a read came';
  const outermost = beganIn ? `the transaction that began inside ${beganIn}` : 'the outermost transaction';
  const rule = isListener ? 'Emit after the commit, or give the listener a transaction of its own.' : LOCK_FIRST;
  const readCommitted = isLevelKnown
    ? 'use READ COMMITTED on the server ("transaction-isolation = READ-COMMITTED" for MySQL and MariaDB),'
    : "since the isolation level couldn't be found out, set READ COMMITTED explicitly";
  return new LockTransactionError(
    guard.hold.key.text,
    'staleRead',
    `${what} from a snapshot that wasn't taken under this lock, and can miss the previous holder's update. ${rule} ` +
      `Or ${readCommitted} on the data source (TypeORM 1's option "isolationLevel"), or on ${outermost}. If ` +
      'nothing depends on that read being current, give the lock "watchTransactions: false".',
  );
}
