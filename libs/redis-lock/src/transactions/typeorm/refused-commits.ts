import type { RunnerTransaction } from './runner-transaction.js';
import type { QueryRunnerLike } from './typeorm-types.js';

/** Makes sure that a transaction whose commit was refused, or whose runner is released first, ends without a commit. */
export class RefusedCommits {
  /** The runners that are wrapped. SQLite has one runner for everything. */
  private readonly wrapped = new WeakSet<QueryRunnerLike>();

  /** @param endUncommitted ends the transaction of a runner that has been released. */
  constructor(
    private readonly open: WeakMap<QueryRunnerLike, RunnerTransaction>,
    private readonly endUncommitted: (runner: QueryRunnerLike) => Promise<void> | undefined,
  ) {}

  /**
   * Refuses a commit. We roll back only when the runner is released, because the application usually does that in its
   * `catch` block, which would fail if we had done it first.
   */
  refuse(runner: QueryRunnerLike, current: RunnerTransaction, error: unknown): never {
    current.isRefused = true;
    this.wrapRunner(runner);
    throw error;
  }

  /**
   * No hook reports a runner that is released in mid-transaction. Its locks would be renewed forever, and the next user
   * of its connection would commit what was refused.
   */
  wrapRunner(runner: QueryRunnerLike): void {
    if (this.wrapped.has(runner)) return;
    this.wrapped.add(runner);
    const release = runner.release.bind(runner);
    const releaseIn = async (current: RunnerTransaction): Promise<void> => {
      if (current.isRefused) await (current.rollback ??= rollBack(runner, current));
      await release();
      if (runner.isReleased) await this.endUncommitted(runner);
    };
    runner.release = (): Promise<void> => {
      const current = this.open.get(runner);
      return current ? releaseIn(current) : release();
    };
    const dispose = runner[Symbol.asyncDispose]?.bind(runner);
    if (!dispose) return;
    // `await using` makes TypeORM commit the whole transaction, even with savepoints open. The hooks would take that
    // for the end of one savepoint, and not check the locks with the store.
    runner[Symbol.asyncDispose] = (): Promise<void> => {
      const current = this.open.get(runner);
      if (current?.depth) current.depth = 1;
      return dispose();
    };
  }
}

/** Never rejects: the application has had the refusal, and a connection that has broken commits nothing. */
async function rollBack(runner: QueryRunnerLike, transaction: RunnerTransaction): Promise<void> {
  if (!transaction.isSettled) await runner.rollbackTransaction().catch(() => undefined);
  // TypeORM undoes only the innermost savepoint, and nothing of a transaction that was started in SQL.
  if (!transaction.isSettled) await runner.query('ROLLBACK').catch(() => undefined);
}
