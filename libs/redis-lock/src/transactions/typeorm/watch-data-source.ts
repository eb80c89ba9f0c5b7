import { identityOf } from '../../shared/identity.js';
import { SqlDatabase } from './sql-database.js';
import { TransactionSubscriber } from './transaction-subscriber.js';
import type { DataSourceLike, EntityManagerLike, QueryRunnerLike } from './typeorm-types.js';

const subscribers = new WeakMap<DataSourceLike, TransactionSubscriber>();
/** The managers that `watchDataSource` has wrapped. */
const rootManagers = new WeakSet<EntityManagerLike>();

/** Makes the transactions of a TypeORM data source visible to locks. Calling it again has no effect. */
export function watchDataSource(dataSource: DataSourceLike): TransactionSubscriber {
  const existing = subscribers.get(identityOf(dataSource));
  if (existing) return existing;
  const subscriber = new TransactionSubscriber(new SqlDatabase(dataSource));
  subscribers.set(identityOf(dataSource), subscriber);
  subscribe(dataSource, subscriber);
  const { manager } = dataSource;
  // A test may have put a mock there, which must not be replaced.
  if (typeof manager?.transaction === 'function' && !Object.hasOwn(manager, 'transaction')) {
    rootManagers.add(wrapTransactions(manager, subscriber));
  }
  return subscriber;
}

/** See `holdLocksUntilCommit`. */
export function holdLocksInDataSource(dataSource: DataSourceLike): void {
  const subscriber = watchDataSource(dataSource);
  if (subscriber.holdsLocks) return;
  subscriber.holdsLocks = true;
  if (!rootManagers.has(dataSource.manager)) wrapTransactions(dataSource.manager, subscriber);
  const create = dataSource.createEntityManager.bind(dataSource);
  dataSource.createEntityManager = (runner?: QueryRunnerLike): EntityManagerLike => {
    if (runner) subscriber.onRunnerCreated(runner);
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
  // The prototype's method is looked up for each call, so that a spy or a tracer that is installed later sees it.
  const owner = Object.hasOwn(manager, 'transaction') ? { ...manager } : (Object.getPrototypeOf(manager) as object);
  const transaction = (...args: unknown[]): Promise<unknown> =>
    (owner as EntityManagerLike).transaction.apply(manager, args);
  manager.transaction = (...args: unknown[]): Promise<unknown> => {
    // A savepoint commits nothing, so its locks belong to the transaction around it.
    if (manager.queryRunner?.isTransactionActive) return transaction(...args);
    return subscriber.runCallbackTransaction(() => transaction(...args));
  };
  return manager;
}
