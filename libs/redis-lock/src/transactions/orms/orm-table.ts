import { KNEX } from './knex.js';
import { MIKRO_ORM } from './mikro-orm.js';
import { MONGODB } from './mongodb.js';
import type { Orm } from './orm.js';
import { SEQUELIZE } from './sequelize.js';

/** The ORMs whose transactions the library follows without seeing their statements. */
export const ORMS: readonly Orm[] = [
  {
    name: 'Prisma',
    method: '$transaction',
    beside: ['$queryRawUnsafe', '$queryRawTyped', '$runCommandRaw'],
    file: /\.prisma.client.index\.js$/u,
  },
  // Since Prisma 8, a client has no class.
  { name: 'Prisma', method: 'transaction', beside: ['orm', 'sql', 'runtime', 'contract'], nestsOnTx: true },
  {
    name: 'Drizzle',
    method: 'transaction',
    beside: ['selectDistinct', 'with'],
    file: /drizzle-orm.\w+-core.db\.c?js$/u,
    nestsOnTx: true,
  },
  {
    name: 'Kysely',
    method: 'transaction',
    beside: ['introspection', 'withoutPlugins'],
    file: /kysely.dist(?:.cjs)?.index\.js$/u,
    builder: { method: 'execute', beside: ['setIsolationLevel'] },
  },
  KNEX,
  SEQUELIZE,
  MIKRO_ORM,
  MONGODB,
];
