import { loadedFiles } from '../shared/loaded-exports.js';
import { LockArgumentError } from '../shared/lock.errors.js';
import { activateInterceptors } from './orms/intercept.js';
import { watchFields, watchLoadedOrms, watchOrm } from './orms/watch-orms.js';
import { isDataSource, watchDataSource, watchLoadedTypeorm } from './typeorm/watch-data-source.js';

/**
 * Makes the library follow the transactions of a client that it doesn't find by itself, such as Prisma's in ES modules
 * or any in a bundle, if no provider has it at startup. Call it where you create the client, before its first transaction.
 * @param client of TypeORM, Prisma, Drizzle, Kysely, Knex, Sequelize, MikroORM or MongoDB, or a connection of Mongoose.
 * It stands for all clients of its class, except with TypeORM and Prisma 8. For the others, you can also pass the class.
 * @returns the same object. Calling it again has no effect.
 * @throws LockArgumentError for anything else.
 * @example
 * ```ts
 * export const prisma = watchTransactions(new PrismaClient({ adapter }));
 * ```
 */
export function watchTransactions<Client extends object>(client: Client): Client {
  activateInterceptors();
  if (!watchClient(client)) {
    throw new LockArgumentError(
      'watchTransactions: pass a client of TypeORM, Prisma, Drizzle, Kysely, Knex, Sequelize, MikroORM or MongoDB, or ' +
        'a connection of Mongoose. Wrap any other transaction in holdLocks().',
      'watchTransactions',
    );
  }
  return client;
}

function watchClient(client: unknown): boolean {
  if (isDataSource(client)) return Boolean(watchDataSource(client));
  if (watchOrm(client, false)) return true;
  // MikroORM's own object has its manager in a field.
  return typeof client === 'function' ? watchOrm(client.prototype) : watchFields(client);
}

/** Watches TypeORM and the other ORMs, as far as the app has loaded them. */
export function watchLoaded(): void {
  activateInterceptors();
  const loaded = loadedFiles();
  watchLoadedTypeorm(loaded);
  watchLoadedOrms(loaded);
}
