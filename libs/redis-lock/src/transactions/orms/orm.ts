import type { Level } from './level.js';

/** How to recognize an ORM, which the library doesn't import, and how to follow its transactions. */
export interface Orm<Self = never, Tx = never> {
  readonly name: string;
  /** The method that runs a callback in a transaction. */
  readonly method: string;
  /** Other members of the object that has this method, which is usually a prototype. */
  readonly beside: readonly string[];
  /** The end of the path of a CommonJS file that exports its class. */
  readonly file?: RegExp;
  /** Set if the method only returns a builder, which takes the callback. */
  readonly builder?: Pick<Orm, 'method' | 'beside'>;
  /** Whether `tx` has its own version of the method, which opens a savepoint. */
  readonly nestsOnTx?: true;
  /** Whether a callback that returns no promise goes on until it calls `tx.commit()` or `tx.rollback()`. */
  readonly awaitsCommit?: true;
  /** Returns the `tx` whose transaction a call joins. Without this, it's the call's `this`, if that is a `tx`. */
  parent?(self: Self, args: readonly unknown[]): unknown;
  /** Whether the callback runs in a transaction at all. */
  isInTransaction?(tx: Tx): boolean;
  /** Follows the ways in which a level can end before the method does. */
  follow?(tx: Tx, level: Level, self: Self): void;
  /** Intercepts more members of the object that has the method. */
  prepare?(owner: object): void;
}
