/**
 * What has begun a transaction.
 * - `holdLocks`: that function.
 * - `adapter`, `host`: `@nestjs-cls/transactional`, with and without `holdLocksUntilCommit`.
 * - `typeorm`, `runner`: TypeORM, with a callback or on a query runner. They're `explicit` after `holdLocksUntilCommit`.
 * - `orm`: another ORM, with a callback. It's a `savepoint` if the transaction around it isn't around its caller.
 * - `byHand`: another ORM, without a callback.
 */
export type Origin =
  | 'holdLocks'
  | 'adapter'
  | 'host'
  | 'typeorm'
  | 'explicitTypeorm'
  | 'runner'
  | 'explicitRunner'
  | 'orm'
  | 'savepoint'
  | 'byHand';

/** Each rule that depends on a transaction's origin, and the origins to which it applies. */
const RULES = {
  /** The application has asked it to hold locks, so it keeps every lock inside it, and not only those of its statements. */
  isExplicit: ['holdLocks', 'adapter', 'explicitTypeorm', 'explicitRunner'],
  /** It runs a callback, in whose context all of its calls find it. */
  hasCallback: ['holdLocks', 'adapter', 'host', 'typeorm', 'explicitTypeorm', 'orm', 'savepoint'],
  /** It may be only a savepoint, which the enclosing transaction can still roll back. */
  mayBeSavepoint: ['holdLocks', 'savepoint'],
  /** It's created just before the database's transaction, so the next one that an ORM begins in its context is this one. */
  isAnnounced: ['adapter', 'host', 'orm', 'savepoint', 'byHand'],
  /** Only the calls that are handed its `tx` find it. */
  isFoundByTx: ['byHand'],
  /** A call inside it may be handed a `tx` that we don't know, such as a copy of the real one. That isn't refused. */
  mayOwnAnyTx: ['holdLocks', 'adapter', 'host', 'explicitTypeorm', 'orm', 'savepoint'],
  /** Its statements need a client that we hand out, so work that hasn't taken that client has sent none. */
  handsOutClient: ['host'],
} satisfies Record<string, readonly Origin[]>;

export function originRule(rule: keyof typeof RULES, origin: Origin): boolean {
  return (RULES[rule] as readonly Origin[]).includes(origin);
}
