import { intercept } from './intercept.js';
import { levels } from './level.js';
import type { Orm } from './orm.js';

interface Sequelize {
  getQueryInterface(): object;
}

export const SEQUELIZE: Orm<Sequelize, { afterCommit(hook: () => unknown): void }> = {
  name: 'Sequelize',
  method: 'transaction',
  beside: ['define', 'getQueryInterface', 'authenticate'],
  file: /sequelize.lib.sequelize\.js$/u,
  parent: (_, [options]) => (options as { transaction?: unknown } | undefined)?.transaction,
  // The method also rejects if a hook throws after the commit. And the hooks run even if the commit has failed.
  follow(tx, { transaction }, sequelize) {
    intercept(sequelize.getQueryInterface(), 'commitTransaction', (commit, self, args) =>
      (commit.apply(self, args) as Promise<unknown>).then((result) => {
        levels.get(args[0] as object)?.onCommitted();
        return result;
      }),
    );
    // The app's hooks come later, and may need the locks.
    tx.afterCommit(() => transaction.isCommitted && transaction.end());
  },
};
