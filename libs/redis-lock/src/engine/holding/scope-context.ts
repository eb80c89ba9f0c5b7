import { asyncContext, enterContext } from '../../shared/async-context.js';
import type { Hold, HoldOwner } from './hold.js';
import type { LockScope } from './lock-scope.js';
import { currentMarks, withMark, type Mark } from './transaction-marks.js';
import type { Transaction } from './transaction.js';

/** One level of the async context: a scope around the running code, and the frame in which that scope was entered. */
interface Frame {
  /** Undefined where a transaction begins or a mark is added. */
  readonly scope: LockScope | undefined;
  readonly outer: Frame | undefined;
  readonly transactions: readonly Transaction[];
  readonly marks: readonly Mark[];
}

const NONE: readonly never[] = [];

function innermostFrame(): Frame | undefined {
  return asyncContext.getStore() as Frame | undefined;
}

/**
 * Returns the innermost frame whose scope is still running. Skipping ended scopes keeps the chain from growing forever.
 */
function runningFrame(): Frame | undefined {
  let frame = innermostFrame();
  while (frame && !frame.scope?.running) frame = frame.outer;
  return frame;
}

/** The nearest running scope around the caller that matches. */
export function findScope(matches: (scope: LockScope) => boolean): LockScope | undefined {
  for (let frame = innermostFrame(); frame; frame = frame.outer) {
    if (frame.scope?.running && matches(frame.scope)) return frame.scope;
  }
  return undefined;
}

/** The running scopes around the caller, innermost first. */
export function runningScopes(): readonly LockScope[] {
  let frame = runningFrame();
  if (!frame) return NONE;
  const scopes: LockScope[] = [];
  for (; frame; frame = frame.outer) if (frame.scope?.running) scopes.push(frame.scope);
  return scopes;
}

/** Like {@link findScope}, but also finds the scopes on a key that the caller's transactions keep. */
export function findScopeToEnter(key: string, matches: (scope: LockScope) => boolean): LockScope | undefined {
  let found = findScope(matches);
  for (const transaction of presumedTransactions()) {
    // A kept scope still holds its parent's mutex, so a call must enter through it instead of the parent.
    const mutex = found?.getNestedMutex();
    found =
      transaction.scopesOf(key).find((kept) => matches(kept) && (!mutex || kept.parent?.getNestedMutex() === mutex)) ??
      found;
  }
  return found;
}

/** The transactions in whose callbacks the caller runs, outermost first. */
export function openTransactions(frame = innermostFrame()): readonly Transaction[] {
  const all = frame?.transactions ?? NONE;
  return all.length === 0 ? NONE : all.filter(({ isOpen }) => isOpen);
}

/** The marks that point to the caller's transactions. */
export function openMarks(frame = innermostFrame()): readonly Mark[] {
  return frame && frame.marks.length > 0 ? currentMarks(frame.marks) : NONE;
}

/** Like {@link openTransactions}, plus those that the caller seems to have started manually. */
export function presumedTransactions(frame = innermostFrame()): readonly Transaction[] {
  const [around, marks] = [openTransactions(frame), openMarks(frame)];
  if (marks.length === 0) return around;
  return [...new Set([...around, ...marks.flatMap(({ transaction }) => transaction ?? [])])];
}

/**
 * Returns a function that lists the owner's locks around the caller, outermost first. Each call leaves out the locks
 * that have ended since.
 */
export function holdsAround(owner: HoldOwner): () => readonly Hold[] {
  const innermost = innermostFrame();
  return () => {
    const holds: Hold[] = [];
    for (let frame = innermost; frame; frame = frame.outer) {
      if (frame.scope?.running) holds.unshift(frame.scope.hold);
    }
    for (const transaction of innermost ? presumedTransactions(innermost) : NONE) {
      for (const { hold } of transaction.scopes()) holds.push(hold);
    }
    return [...new Set(holds)].filter((hold) => hold.owner === owner && !hold.checkLoss());
  };
}

/** Whether the caller runs inside a lock of this owner. */
export function isInsideLockOf(owner: HoldOwner): boolean {
  for (const transaction of presumedTransactions()) {
    for (const { hold } of transaction.scopes()) if (hold.owner === owner) return true;
  }
  return findScope((scope) => scope.hold.owner === owner) !== undefined;
}

/** Runs work inside a scope, in addition to the scopes already around the caller. */
export function runInScope<T>(scope: LockScope, work: () => T): T {
  return asyncContext.run(nextFrame(scope), work);
}

/** Runs work inside a transaction, and inside the scopes already around the caller. */
export function runInTransaction<T>(transaction: Transaction, work: () => T): T {
  return asyncContext.run({ ...nextFrame(), transactions: [...openTransactions(), transaction] }, work);
}

/** Adds a mark to the context of the caller, for the rest of its work. */
export function addMark(mark: Mark): void {
  const frame = nextFrame();
  enterContext({ ...frame, marks: withMark(frame.marks, mark) });
}

function nextFrame(scope?: LockScope): Frame {
  const frame = innermostFrame();
  return { scope, outer: runningFrame(), transactions: openTransactions(frame), marks: frame?.marks ?? NONE };
}
