import { describe, expect, test } from '@jest/globals';
import { keepersOf, undoersOf, type LockFacts, type Tie, type TransactionFacts } from './ties.js';

type Named = TransactionFacts & { name: string };
type Given = Partial<Named & Omit<Tie, 'transaction'>>;
type Lock = Partial<LockFacts<Named>>;
type Row = [title: string, lock: Lock, ties: Given[], expected: string];

const [SHOP, LOGS] = [{}, {}];
const IDEMPOTENT = { protectsReads: false };
const READ_ELSEWHERE = { hasStatements: true };
const WROTE_ELSEWHERE = { hasStatements: true, hasWritten: true };
const HOLD_LOCKS = { isExplicit: true, mayBeSavepoint: true, database: undefined };
const PRISMA = { hidesStatements: true };
const LISTENER = { eventStep: 5 };
const ADAPTER = { isExplicit: true, database: undefined };

/** By default, a plain lock inside the callbacks of open TypeORM transactions, which are named a, b and so on. */
function decide(rule: (lock: LockFacts<Named>) => Named[], lock: Lock, given: Given[]): string {
  const usual = {
    isOpen: true,
    isExplicit: false,
    mayBeSavepoint: false,
    hidesStatements: false,
    isFoundByTx: false,
    database: SHOP,
  };
  const ties = given.map(({ kind = 'callback', use = 'none', isAwaited = true, ...rest }, index) => {
    const transaction = { ...usual, name: 'abcd'[index]!, beganAt: index + 1, ...rest };
    return { transaction, kind, use, isAwaited };
  });
  const hasStatements = ties.some(({ use }) => use !== 'none');
  const hasWritten = ties.some(({ use }) => use === 'change');
  const found = rule({ ties, protectsReads: true, enteredAt: 10, eventStep: 0, hasStatements, hasWritten, ...lock });
  return [...new Set(found.map(({ name }) => name))].join('');
}

describe('who keeps a lock', () => {
  test.each<Row>([
    ['no statement', {}, [{}], ''],
    ['a read', {}, [{ use: 'read' }], 'a'],
    ['a write', {}, [{ use: 'change' }], 'a'],
    ['a write in a transaction that has ended', {}, [{ use: 'change', isOpen: false }], ''],
    ['a read on another connection', READ_ELSEWHERE, [{}], 'a'],
    ['a write on another connection', WROTE_ELSEWHERE, [{}], ''],
    ['a read in an inner transaction', {}, [{}, { use: 'read' }], 'ab'],
    ['a write in an inner transaction', {}, [{}, { use: 'change' }], 'b'],
    [
      'a read in a transaction that is not around it',
      {},
      [{}, { kind: 'statement', use: 'read', database: LOGS }],
      'ba',
    ],
    ['idempotent work or a read lock: a read', IDEMPOTENT, [{ use: 'read' }], ''],
    ['idempotent work or a read lock: a write', IDEMPOTENT, [{ use: 'change' }], 'a'],
    ['an explicit transaction', { ...IDEMPOTENT, ...WROTE_ELSEWHERE }, [HOLD_LOCKS, { isExplicit: true }], 'ab'],
    ['hidden statements', {}, [PRISMA], 'a'],
    ['a transaction without a callback, inside holdLocks', {}, [HOLD_LOCKS, { ...PRISMA, isFoundByTx: true }], 'ba'],
    ['hidden statements, and a write on another connection', WROTE_ELSEWHERE, [PRISMA], 'a'],
    ['hidden statements, in two transactions', {}, [PRISMA, PRISMA], 'ab'],
    ['hidden statements: idempotent work or a read lock', IDEMPOTENT, [PRISMA], ''],
    ['hidden statements: such a call that is handed tx', IDEMPOTENT, [{ ...PRISMA, use: 'change' }], 'a'],
    ['hidden statements: a listener', LISTENER, [PRISMA], ''],
    ['hidden statements: a listener that is handed tx', LISTENER, [{ ...PRISMA, use: 'change' }], 'a'],
    ["hidden statements: a listener's own transaction", LISTENER, [PRISMA, { ...PRISMA, beganAt: 6 }], 'b'],
    ['a mark', READ_ELSEWHERE, [{ kind: 'mark' }], 'a'],
    ['a mark, and a read in an older transaction', {}, [{ kind: 'mark' }, { kind: 'statement', use: 'read' }], 'b'],
    [
      'a mark, and a read in both',
      {},
      [
        { kind: 'mark', use: 'read' },
        { kind: 'statement', use: 'read' },
      ],
      'ba',
    ],
    ['a mark, and a read in its own', {}, [{ kind: 'mark' }, { kind: 'statement', use: 'read', beganAt: 11 }], 'ba'],
    ['a mark, and a read in another database', {}, [{ kind: 'mark' }, { use: 'read', database: LOGS }], 'ab'],
  ])('%s', (_, lock, ties, expected) => {
    expect(decide(keepersOf, lock, ties)).toBe(expected);
  });
});

describe('whose rollback undoes the work', () => {
  test.each<Row>([
    ['no statement', {}, [{}], ''],
    ['a read', {}, [{ use: 'read' }], ''],
    ['a write', {}, [{ use: 'change' }], 'a'],
    ['a write in an inner transaction', {}, [{}, { use: 'change' }], 'b'],
    ['an explicit transaction', {}, [{ isExplicit: true }], 'a'],
    ['an explicit transaction, and a write elsewhere', WROTE_ELSEWHERE, [{ isExplicit: true }], ''],
    ['holdLocks, and a write elsewhere', WROTE_ELSEWHERE, [HOLD_LOCKS], 'a'],
    ['holdLocks twice', {}, [HOLD_LOCKS, HOLD_LOCKS], 'ab'],
    ['holdLocks around a transaction with a write', {}, [HOLD_LOCKS, { use: 'change' }], 'b'],
    ['holdLocks around a transaction without one', {}, [HOLD_LOCKS, {}], 'a'],
    ['holdLocks around an explicit transaction without one', {}, [HOLD_LOCKS, { isExplicit: true }], 'ab'],
    ['holdLocks around a transaction, and a write elsewhere', WROTE_ELSEWHERE, [HOLD_LOCKS, {}], ''],
    ["an adapter around TypeORM's transaction", {}, [ADAPTER, {}], 'a'],
    ['hidden statements', {}, [PRISMA], ''],
    ['hidden statements, inside holdLocks', WROTE_ELSEWHERE, [HOLD_LOCKS, PRISMA], 'a'],
    ['hidden statements and a handed tx, inside holdLocks', {}, [HOLD_LOCKS, { ...PRISMA, use: 'change' }], 'b'],
    ['the same in a savepoint', {}, [HOLD_LOCKS, { ...PRISMA, use: 'change', mayBeSavepoint: true }], 'ba'],
    ['a new transaction inside another', {}, [ADAPTER, ADAPTER], 'b'],
  ])('%s', (_, lock, ties, expected) => {
    expect(decide(undoersOf, lock, ties)).toBe(expected);
  });
});
