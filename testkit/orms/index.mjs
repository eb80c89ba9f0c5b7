// One interface to the real ORMs, on the tables `invoice (id, number)` and `payment (id, name)`.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { ORMS_FOLDER } from './installed.mjs';

export { hasOrms } from './installed.mjs';

/**
 * @typedef {(tx: any) => unknown} Work
 * @typedef {object} Orm
 * @property {any} client what an application would provide
 * @property {any} root takes the place of `tx` outside a transaction
 * @property {(work: Work) => Promise<unknown>} transaction
 * @property {(tx: any, work: Work) => Promise<unknown>} [savepoint]
 * @property {(tx: any) => PromiseLike<number>} countInvoices
 * @property {(tx: any, number: number) => PromiseLike<unknown>} addInvoice
 * @property {(tx: any, name: string) => PromiseLike<unknown>} pay
 * @property {() => Promise<unknown>} close
 */

/** @param {string} name @param {string} [folder] @returns {any} */
const required = (name, folder = '.') => createRequire(join(ORMS_FOLDER, folder, 'package.json'))(name);

/** @param {string} name @param {string} [folder] @returns {Promise<any>} */
const imported = async (name, folder = '.') => (await import(join(ORMS_FOLDER, folder, 'load.mjs'))).load(name);

/** @param {string} folder @returns {(url: string) => Promise<Orm>} */
const prisma = (folder) => async (connectionString) => {
  class PrismaService extends required('./client/index.js', folder).PrismaClient {}
  const adapter = new (required('@prisma/adapter-pg', folder).PrismaPg)({ connectionString });
  const client = Reflect.construct(PrismaService, [
    { adapter, transactionOptions: { timeout: 60_000, maxWait: 60_000 } },
  ]);
  return {
    client,
    root: client,
    transaction: (work) => client.$transaction(work),
    ...(folder !== 'prisma6' && { savepoint: (tx, work) => tx.$transaction(work) }),
    countInvoices: (tx) => tx.invoice.count(),
    addInvoice: (tx, number) => tx.invoice.create({ data: { number } }),
    pay: (tx, name) => tx.payment.create({ data: { name } }),
    close: () => client.$disconnect(),
  };
};

/** @param {string} url @returns {Promise<Orm>} */
async function prisma8(url) {
  const { contractFromJson } = await imported('@prisma/orm-postgres/static', 'prisma8');
  const { default: connect } = await imported('@prisma/orm-postgres/runtime', 'prisma8');
  // The tables weren't made by its migrations.
  const client = connect({
    contract: contractFromJson(required('./contract.json', 'prisma8')),
    url,
    verifyContractSignature: false,
  });
  return {
    client,
    root: client,
    transaction: (work) => client.transaction(work),
    savepoint: (tx, work) => tx.transaction(work),
    countInvoices: async (tx) => (await tx.orm.public.Invoice.all()).length,
    addInvoice: (tx, number) => tx.orm.public.Invoice.create({ number }),
    pay: (tx, name) => tx.orm.public.Payment.create({ name }),
    close: () => client.close(),
  };
}

/** It's among the checkout's own packages, and also runs on MariaDB. @param {string} url @returns {Promise<Orm>} */
async function drizzle(url) {
  const [driver, dialect] = url.startsWith('postgres') ? ['node-postgres', 'pg'] : ['mysql2', 'mysql'];
  const core = await import(`drizzle-orm/${dialect}-core`);
  const client = (await import(`drizzle-orm/${driver}`)).drizzle(url);
  const invoice = core[`${dialect}Table`]('invoice', { number: core.bigint({ mode: 'number' }) });
  const payment = core[`${dialect}Table`]('payment', { name: core.text() });
  return {
    client,
    root: client,
    transaction: (work) => client.transaction(work),
    savepoint: (tx, work) => tx.transaction(work),
    countInvoices: async (tx) => (await tx.select().from(invoice)).length,
    addInvoice: (tx, number) => tx.insert(invoice).values({ number }),
    pay: (tx, name) => tx.insert(payment).values({ name }),
    close: async () => (client.$client.promise?.() ?? client.$client).end(),
  };
}

/** @param {string} connectionString @returns {Promise<Orm>} */
async function kysely(connectionString) {
  const { Kysely, PostgresDialect } = await imported('kysely');
  const pool = new (required('pg').Pool)({ connectionString });
  const client = new Kysely({ dialect: new PostgresDialect({ pool }) });
  return {
    client,
    root: client,
    transaction: (work) => client.transaction().setIsolationLevel('read committed').execute(work),
    countInvoices: async (tx) => (await tx.selectFrom('invoice').selectAll().execute()).length,
    addInvoice: (tx, number) => tx.insertInto('invoice').values({ number }).execute(),
    pay: (tx, name) => tx.insertInto('payment').values({ name }).execute(),
    close: () => client.destroy(),
  };
}

/** @param {string} connection @returns {Promise<Orm>} */
async function knex(connection) {
  const client = required('knex')({ client: 'pg', connection, pool: { min: 0 } });
  return {
    client,
    root: client,
    transaction: (work) => client.transaction(work),
    savepoint: (tx, work) => tx.transaction(work),
    countInvoices: async (tx) => (await tx('invoice')).length,
    addInvoice: (tx, number) => tx('invoice').insert({ number }),
    pay: (tx, name) => tx('payment').insert({ name }),
    close: () => client.destroy(),
  };
}

/** @param {string} url @returns {Promise<Orm>} */
async function sequelize(url) {
  const { Sequelize, INTEGER, STRING } = required('sequelize');
  const define = { timestamps: false, freezeTableName: true };
  const client = new Sequelize(url, { logging: false, define, pool: { max: 10 } });
  const [Invoice, Payment] = [
    client.define('invoice', { number: INTEGER }),
    client.define('payment', { name: STRING }),
  ];
  return {
    client,
    root: undefined,
    transaction: (work) => client.transaction(work),
    savepoint: (transaction, work) => client.transaction({ transaction }, work),
    countInvoices: (transaction) => Invoice.count({ transaction }),
    addInvoice: (transaction, number) => Invoice.create({ number }, { transaction }),
    pay: (transaction, name) => Payment.create({ name }, { transaction }),
    close: () => client.close(),
  };
}

/** Its writes wait for the flush before the commit. @param {string} clientUrl @returns {Promise<Orm>} */
async function mikroOrm(clientUrl) {
  const { EntitySchema, MikroORM } = await imported('@mikro-orm/postgresql');
  const id = { type: 'number', primary: true };
  const Invoice = new EntitySchema({ name: 'Invoice', properties: { id, number: { type: 'number' } } });
  const Payment = new EntitySchema({ name: 'Payment', properties: { id, name: { type: 'string' } } });
  const client = await MikroORM.init({ clientUrl, entities: [Invoice, Payment] });
  return {
    client,
    get root() {
      return client.em.fork();
    },
    transaction: (work) => client.em.transactional(work),
    savepoint: (em, work) => em.transactional(work),
    countInvoices: (em) => em.count(Invoice),
    addInvoice: (em, number) => em.persist(em.create(Invoice, { number })).flush(),
    pay: async (em, name) => void em.create(Payment, { name }),
    close: () => client.close(true),
  };
}

/** @param {string} url @returns {Promise<Orm>} */
async function mongoose(url) {
  const { createConnection, Schema } = required('mongoose');
  const client = await createConnection(url).asPromise();
  const Invoice = client.model('invoice', new Schema({ number: Number }), 'invoice');
  const Payment = client.model('payment', new Schema({ name: String }), 'payment');
  await Promise.all([Invoice.init(), Payment.init()]);
  return {
    client,
    root: undefined,
    transaction: (work) => client.transaction(work),
    countInvoices: (session) => Invoice.countDocuments({}, { session }),
    addInvoice: (session, number) => Invoice.create([{ number }], { session }),
    pay: (session, name) => Payment.create([{ name }], { session }),
    close: () => client.close(),
  };
}

/** Each connects to a URL: of MongoDB for Mongoose, and of PostgreSQL for the others. */
export const ORMS = {
  'Prisma 6': prisma('prisma6'),
  'Prisma 7': prisma('prisma7'),
  'Prisma 8': prisma8,
  Drizzle: drizzle,
  Kysely: kysely,
  Knex: knex,
  Sequelize: sequelize,
  MikroORM: mikroOrm,
  Mongoose: mongoose,
};

/** The driver that Mongoose uses. */
export const mongodb = () => required('mongoose').mongo;
