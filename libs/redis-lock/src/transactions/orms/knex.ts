import { intercept, type Method } from './intercept.js';
import type { Orm } from './orm.js';
import { TraceLink } from './trace-link.js';

interface Transactor {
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
    intercept(tx, 'rollback', (rollback, self, args) => {
      if (!tx.isCompleted()) level.onRolledBack();
      return rollback.apply(self, args);
    });
    intercept(tx, 'commit', (commit, self, args) => {
      try {
        if (!tx.isCompleted()) level.assertCanCommit();
      } catch (error) {
        // Knex reports a failed commit through the transaction's promise, so nobody would handle an error of this call.
        return tx.rollback(error);
      }
      return commit.apply(self, args);
    });
  },
};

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
