import { holdLocks, holdLocksUntilCommit } from 'nestjs-redis-lock';
import type { DataSource, EntityManager, QueryRunner } from 'typeorm';

export type Level = 'READ COMMITTED' | 'REPEATABLE READ' | 'SERIALIZABLE';
type Work = (manager: EntityManager) => Promise<unknown>;
export type Opener = (source: DataSource, work: Work, level?: Level) => Promise<unknown>;

/** The runners that `finish` has left open. */
export const unreleased: QueryRunner[] = [];

async function finish(runner: QueryRunner, work: Work): Promise<unknown> {
  try {
    const result = await work(runner.manager);
    await runner.commitTransaction();
    return result;
  } catch (error) {
    await runner.rollbackTransaction();
    throw error;
  } finally {
    // As Vendure does. A runner whose savepoint has gone stays active.
    if (!runner.isTransactionActive) await runner.release();
    else unreleased.push(runner);
  }
}

async function begin(source: DataSource, level?: Level): Promise<QueryRunner> {
  const runner = source.createQueryRunner();
  await runner.connect();
  await runner.startTransaction(level);
  return runner;
}

/** The ways in which applications open a transaction. Each commits if the work returns. */
const WAYS = {
  'transaction()': async (source, work, level) => (level ? source.transaction(level, work) : source.transaction(work)),

  'a query runner': async (source, work, level) => {
    const runner = source.createQueryRunner();
    await runner.connect();
    await runner.startTransaction(level);
    return finish(runner, work);
  },

  'a query runner without connect()': async (source, work, level) => {
    const runner = source.createQueryRunner();
    await runner.startTransaction(level);
    return finish(runner, work);
  },

  'a helper that returns a query runner': async (source, work, level) => finish(await begin(source, level), work),

  SQL: async (source, work, level) => {
    const runner = source.createQueryRunner();
    try {
      const setLevel = async () => void (level && (await runner.query(`SET TRANSACTION ISOLATION LEVEL ${level}`)));
      if (source.options.type !== 'postgres') await setLevel();
      await runner.query('BEGIN');
      if (source.options.type === 'postgres') await setLevel();
      const result = await work(runner.manager);
      await runner.query('COMMIT');
      return result;
    } catch (error) {
      await runner.query('ROLLBACK');
      throw error;
    } finally {
      await runner.release();
    }
  },
} satisfies Record<string, Opener>;

export const OPENERS: Record<keyof typeof WAYS, Opener> = WAYS;

export const EACH_OPENER: [string, Opener][] = Object.entries(OPENERS);

/** Whether the calls in such a transaction are recognized only by a mark that can reach other work too. */
export function isGuessed(opener: string): boolean {
  return opener !== 'transaction()' && opener !== 'a query runner';
}

export class Declined extends Error {}

/** Rolls back once the work is done. */
export async function rolledBack(run: (work: Work) => Promise<unknown>, work: Work): Promise<void> {
  try {
    await run(async (manager) => {
      await work(manager);
      throw new Declined();
    });
  } catch (error) {
    if (!(error instanceof Declined)) throw error;
  }
}

/** Calls the work again after a conflict at the first commit, as MongoDB's driver does. */
async function retrying(source: DataSource, work: Work, level?: Level): Promise<unknown> {
  await rolledBack(async (body) => WAYS['transaction()'](source, body, level), work);
  return WAYS['transaction()'](source, work, level);
}

/** The ways to hold locks under such a driver. Give them a data source that no application watches. */
export const RETRIERS = {
  'an adapter that retries': async (source, work, level) => {
    const wrapWithTransaction = async (_: unknown, body: Work) => retrying(source, body, level);
    const adapter = holdLocksUntilCommit({ optionsFactory: () => ({ wrapWithTransaction }) });
    return adapter.optionsFactory().wrapWithTransaction({}, work);
  },
  'holdLocks with attempts': async (source, work, level) =>
    holdLocks(async (_, attempt) => retrying(source, attempt(work), level)),
} satisfies Record<string, Opener>;

export const EACH_RETRIER: [string, Opener][] = Object.entries(RETRIERS);
