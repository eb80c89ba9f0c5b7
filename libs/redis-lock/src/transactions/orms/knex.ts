import { intercept } from './intercept.js';
import type { Orm } from './orm.js';

interface Transactor {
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
    intercept(tx, 'rollback', (rollback, self, args) => {
      level.onRolledBack();
      return rollback.apply(self, args);
    });
    intercept(tx, 'commit', (commit, self, args) => {
      if (!level.needsCheck) return commit.apply(self, args);
      // Knex reports a failed commit through the transaction's promise, so nobody handles a rejection of this one.
      return level.transaction.verify().then(
        () => commit.apply(self, args),
        async (error: unknown) => tx.rollback(error),
      );
    });
  },
};
