import { intercept } from './intercept.js';
import { levels } from './level.js';
import type { Orm } from './orm.js';

/** Mongoose's `transaction()` calls this method of a session, which is also the `tx`. It can serve many transactions. */
export const MONGODB: Orm = {
  name: 'MongoDB',
  method: 'withTransaction',
  beside: ['advanceClusterTime', 'commitTransaction', 'abortTransaction'],
  file: /mongodb.lib.sessions\.js$/u,
  parent: () => undefined,
  // The callback may end its transaction by hand.
  prepare(prototype) {
    intercept<object>(prototype, 'abortTransaction', (abort, session, args) => {
      levels.get(session)?.onRolledBack();
      return abort.apply(session, args);
    });
    intercept<object>(prototype, 'commitTransaction', async (commit, session, args) => {
      const level = levels.get(session);
      if (level?.commitsByHand) level.transaction.assertCanCommit();
      const result = await commit.apply(session, args);
      await level?.commit();
      return result;
    });
  },
};
