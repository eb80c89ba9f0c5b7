import { loadedFiles } from '../shared/loaded-exports.js';
import { LockArgumentError } from '../shared/lock.errors.js';
import { activateInterceptors } from './orms/intercept.js';
import { watchFields, watchLoadedOrms, watchOrm } from './orms/watch-orms.js';
import { isDataSource, watchDataSource, watchLoadedTypeorm } from './typeorm/watch-data-source.js';

/**
 * Registers your ORM's client, so that the library can follow its transactions and keep locks until their commit. Call
 * it where you create the client, before the client's first transaction.
 *
 * Most apps don't need this function, because the library finds the client by itself. But in a bundled app, with Prisma
 * 8, or with Prisma loaded as an ES module, the library searches only your Nest providers. In those cases, call this
 * function unless a provider has the client at startup.
 * @param client a client of TypeORM, Prisma, Drizzle, Kysely, Knex, Sequelize, MikroORM or MongoDB, or a Mongoose
 * connection. With TypeORM and Prisma 8, register each client. With the others, one call covers all clients of the same
 * class, and you can also pass the class.
 * @returns `client`. Calling the function again with the same client has no effect.
 * @throws LockArgumentError if `client` isn't one of those clients.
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
