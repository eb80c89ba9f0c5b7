import { SqlDatabase } from './database.js';
import { TransactionSubscriber } from './transaction-subscriber.js';
import type { DataSourceLike, EntityManagerLike, QueryRunnerLike } from './typeorm-shapes.js';

const subscribers = new WeakMap<DataSourceLike, TransactionSubscriber>();

/** Makes the transactions of a TypeORM data source visible to locks. Calling it again has no effect. */
export function watchDataSource(dataSource: DataSourceLike): TransactionSubscriber {
  const known = subscribers.get(dataSource);
  if (known) return known;
  const subscriber = new TransactionSubscriber(new SqlDatabase(dataSource));
  subscribers.set(dataSource, subscriber);
  subscribe(dataSource, subscriber);
  wrapTransactions(dataSource.manager, subscriber);
  return subscriber;
}

/** See `holdLocksUntilCommit`. */
export function holdLocksIn(dataSource: DataSourceLike): void {
  const subscriber = watchDataSource(dataSource);
  if (subscriber.holdsLocks) return;
  subscriber.holdsLocks = true;
  // SQLite has one runner for everything.
  const runners = new WeakSet<QueryRunnerLike>();
  const create = dataSource.createEntityManager.bind(dataSource);
  dataSource.createEntityManager = (runner?: QueryRunnerLike): EntityManagerLike => {
    if (runner && !runners.has(runner)) {
      runners.add(runner);
      followRunner(runner, subscriber);
    }
    return wrapTransactions(create(runner), subscriber);
  };
}

/** Each `initialize()` replaces the list of subscribers. */
function subscribe(dataSource: DataSourceLike, subscriber: TransactionSubscriber): void {
  let all: object[];
  const set = (others: object[] = []): void => {
    all = others;
    if (!all.includes(subscriber)) all.push(subscriber);
  };
  set(dataSource.subscribers);
  Object.defineProperty(dataSource, 'subscribers', { configurable: true, enumerable: true, get: () => all, set });
}

function wrapTransactions(manager: EntityManagerLike, subscriber: TransactionSubscriber): EntityManagerLike {
  const transaction = manager.transaction.bind(manager);
  manager.transaction = (...args: unknown[]): Promise<unknown> => {
    // A savepoint commits nothing, so its locks belong to the transaction around it.
    if (manager.queryRunner?.isTransactionActive) return transaction(...args);
    return subscriber.around(() => transaction(...args));
  };
  return manager;
}

function followRunner(runner: QueryRunnerLike, subscriber: TransactionSubscriber): void {
  // A helper that connects before it starts the transaction leaves only this mark with its caller.
  subscriber.mark(runner);
  // No hook tells of a runner that is released in mid-transaction, whose locks would be renewed forever.
  const release = runner.release.bind(runner);
  runner.release = (): Promise<void> => {
    const released = release();
    if (!subscriber.hasTransaction(runner)) return released;
    return released.then(async () => (runner.isReleased ? subscriber.end(runner, false) : undefined));
  };
}
