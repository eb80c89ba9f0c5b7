import { intercept, type Method } from './intercept.js';
import type { Level } from './level.js';
import type { Orm } from './orm.js';
import { TraceLink } from './trace-link.js';

interface Transactor {
  /** Settles with the outcome of the commit. `commit()` resolves even if that has failed. */
  readonly executionPromise: Promise<unknown>;
  isCompleted(): boolean;
  rollback(error: unknown): Promise<unknown>;
}

/** The public `transaction()` returns an emitter, which can't be made to wait for the release of the locks. */
export const KNEX: Orm<{ readonly outerTx?: { readonly transactor: unknown } | null }, Transactor> = {
  name: 'Knex',
  method: '_evaluateContainer',
  // SQLite's subclass has its own version of the method.
  beside: ['constructor'],
  file: /knex.lib.(?:dialects.sqlite3.)?execution.(?:sqlite-)?transaction\.js$/u,
  awaitsCommit: true,
  parent: ({ outerTx }) => outerTx?.transactor,
  follow(tx, level) {
    intercept(tx, 'transaction', linkSavepoint);
    let committing: Promise<unknown> | undefined;
    intercept(tx, 'rollback', (rollback, self, args) => {
      // It would reject the transaction's promise, although the commit goes on.
      if (committing && level.transaction.mayRefuse) return committing;
      if (!tx.isCompleted()) level.onRolledBack();
      return rollback.apply(self, args);
    });
    intercept(tx, 'commit', (commit, self, args) => {
      if (tx.isCompleted() || !level.commitsByHand) return commit.apply(self, args);
      try {
        level.transaction.assertCanCommit();
      } catch (error) {
        return refuse(tx, level, error);
      }
      const ended = tx.executionPromise.then(() => level.commit(), ignore);
      return (committing = (commit.apply(self, args) as Promise<unknown>).then((reply) => ended.then(() => reply)));
    });
  },
};

function ignore(): void {}

/** What follows the commit must not run. But without a promise, a callback has nobody to handle that error. */
function refuse(tx: Transactor, level: Level, error: unknown): Promise<void> {
  const refused = tx.rollback(error).then(() => {
    if (level.isAsync) throw error;
  });
  refused.catch(ignore);
  return refused;
}

/** Knex hides who awaits a savepoint, because the next one waits for its promise too. */
function linkSavepoint(open: Method, tx: object, args: unknown[]): unknown {
  const [work] = args;
  if (typeof work !== 'function') return open.apply(tx, args);
  const link = new TraceLink();
  const callback = (inner: unknown): unknown => link.from((work as Method)(inner));
  const savepoint = open.apply(tx, args.with(0, callback)) as PromiseLike<unknown>;
  const then = savepoint.then.bind(savepoint);
  // Only on demand: with `asCallback`, nobody would handle its rejection.
  let promise: Promise<unknown> | undefined;
  const linked = (): Promise<unknown> => (promise ??= link.to(then));
  intercept(savepoint, 'then', (_, __, handlers) => linked().then(...(handlers as [])));
  intercept(savepoint, 'catch', (_, __, handlers) => linked().catch(...(handlers as [])));
  return savepoint;
}
