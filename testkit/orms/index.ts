// One interface to the real ORMs, on the tables `invoice (id, number)` and `payment (id, name)`.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { ORMS_FOLDER } from './installed.mjs';

export { hasOrms } from './installed.mjs';

type Work = (tx: any) => unknown;

interface ByHand {
  tx: unknown;
  commit: () => Promise<unknown>;
  rollBack: () => Promise<unknown>;
}

/** On MySQL, its transactions ask for `READ COMMITTED`, unless `namesLevel` is false. */
type Connect = (url: string, namesLevel?: boolean) => Promise<Orm>;

interface Orm {
  /** What an application would provide. */
  client: any;
  /** Takes the place of `tx` outside a transaction. */
  root: any;
  transaction: (work: Work) => Promise<unknown>;
  savepoint?: (tx: any, work: Work) => Promise<unknown>;
  /** Begins a transaction without a callback. */
  begin?: () => Promise<ByHand>;
  /** Sends SQL. Only the ORMs that run on MySQL have it. */
  raw?: (tx: any, sql: string) => PromiseLike<unknown>;
  countInvoices: (tx: any) => PromiseLike<number>;
  addInvoice: (tx: any, number: number) => PromiseLike<unknown>;
  pay: (tx: any, name: string) => PromiseLike<unknown>;
  close: () => Promise<unknown>;
  /** Another client, with these default options for its transactions. */
  clientWith?: (options: object) => any;
}

const required = (name: string, folder = '.'): any => createRequire(join(ORMS_FOLDER, folder, 'package.json'))(name);

export const imported = async (name: string, folder = '.'): Promise<any> =>
  (await import(join(ORMS_FOLDER, folder, 'load.mjs'))).load(name);

const isMysql = (url: string) => !url.startsWith('postgres');

/** The options of a transaction. */
const optionsFor = (url: string, namesLevel: boolean, isolationLevel = 'read committed') =>
  isMysql(url) && namesLevel ? { isolationLevel } : {};

const byHand = (tx: any): ByHand => ({ tx, commit: async () => tx.commit(), rollBack: async () => tx.rollback() });

const prisma =
  (folder: string): Connect =>
  async (url, namesLevel = true) => {
    class PrismaService extends required(`./${isMysql(url) ? 'mysql-' : ''}client/index.js`, folder).PrismaClient {}
    const { hostname: host, port, username: user, password, pathname } = new URL(url);
    const adapter = isMysql(url)
      ? new (required('@prisma/adapter-mariadb', folder).PrismaMariaDb)({
          host,
          port: Number(port),
          user,
          password,
          database: pathname.slice(1),
          allowPublicKeyRetrieval: true,
        })
      : new (required('@prisma/adapter-pg', folder).PrismaPg)({ connectionString: url });
    const clientWith = (options = {}) =>
      Reflect.construct(PrismaService, [
        { adapter, transactionOptions: { timeout: 60_000, maxWait: 60_000, ...options } },
      ]);
    const client = clientWith();
    return {
      client,
      root: client,
      transaction: (work) => client.$transaction(work, optionsFor(url, namesLevel, 'ReadCommitted')),
      ...(folder !== 'prisma6' && { savepoint: (tx, work) => tx.$transaction(work) }),
      raw: (tx, sql) => tx.$executeRawUnsafe(sql),
      countInvoices: (tx) => tx.invoice.count(),
      addInvoice: (tx, number) => tx.invoice.create({ data: { number } }),
      pay: (tx, name) => tx.payment.create({ data: { name } }),
      close: () => client.$disconnect(),
      clientWith,
    };
  };

async function prisma8(url: string): Promise<Orm> {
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

/** It's among the checkout's own packages. */
async function drizzle(url: string, namesLevel = true): Promise<Orm> {
  const [driver, dialect] = isMysql(url) ? ['mysql2', 'mysql'] : ['node-postgres', 'pg'];
  // Drizzle sends invalid SQL for empty options.
  const options = isMysql(url) && namesLevel ? optionsFor(url, true) : undefined;
  const core = await import(`drizzle-orm/${dialect}-core`);
  const client = (await import(`drizzle-orm/${driver}`)).drizzle(url);
  const invoice = core[`${dialect}Table`]('invoice', { number: core.bigint({ mode: 'number' }) });
  const payment = core[`${dialect}Table`]('payment', { name: core.text() });
  return {
    client,
    root: client,
    transaction: (work) => client.transaction(work, options),
    savepoint: (tx, work) => tx.transaction(work),
    raw: (tx, sql) => tx.execute(sql),
    countInvoices: async (tx) => (await tx.select().from(invoice)).length,
    addInvoice: (tx, number) => tx.insert(invoice).values({ number }),
    pay: (tx, name) => tx.insert(payment).values({ name }),
    close: async () => (client.$client.promise?.() ?? client.$client).end(),
  };
}

async function kysely(url: string, namesLevel = true): Promise<Orm> {
  const { CompiledQuery, Kysely, MysqlDialect, PostgresDialect } = await imported('kysely');
  const dialect = isMysql(url)
    ? new MysqlDialect({ pool: required('mysql2').createPool(url) })
    : new PostgresDialect({ pool: new (required('pg').Pool)({ connectionString: url }) });
  const client = new Kysely({ dialect });
  const withLevel = (builder: any) =>
    namesLevel ? builder.setIsolationLevel('read committed').setAccessMode('read write') : builder;
  return {
    client,
    root: client,
    transaction: (work) => withLevel(client.transaction()).execute(work),
    async begin() {
      const tx = await withLevel(client.startTransaction()).execute();
      return { tx, commit: () => tx.commit().execute(), rollBack: () => tx.rollback().execute() };
    },
    raw: (tx, sql) => tx.executeQuery(CompiledQuery.raw(sql)),
    countInvoices: async (tx) => (await tx.selectFrom('invoice').selectAll().execute()).length,
    addInvoice: (tx, number) => tx.insertInto('invoice').values({ number }).execute(),
    pay: (tx, name) => tx.insertInto('payment').values({ name }).execute(),
    close: () => client.destroy(),
  };
}

async function knex(url: string, namesLevel = true): Promise<Orm> {
  const client = required('knex')({ client: isMysql(url) ? 'mysql2' : 'pg', connection: url, pool: { min: 0 } });
  return {
    client,
    root: client,
    transaction: (work) => client.transaction(work, optionsFor(url, namesLevel)),
    begin: async () => byHand(await client.transaction(optionsFor(url, namesLevel))),
    savepoint: (tx, work) => tx.transaction(work),
    raw: (tx, sql) => tx.raw(sql),
    countInvoices: async (tx) => (await tx('invoice')).length,
    addInvoice: (tx, number) => tx('invoice').insert({ number }),
    pay: (tx, name) => tx('payment').insert({ name }),
    close: () => client.destroy(),
  };
}

async function sequelize(url: string, namesLevel = true): Promise<Orm> {
  const options = () => optionsFor(url, namesLevel, 'READ COMMITTED');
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
    transaction: (work) => client.transaction(options(), work),
    begin: async () => byHand(await client.transaction(options())),
    savepoint: (transaction, work) => client.transaction({ transaction }, work),
    raw: (transaction, sql) => client.query(sql, { transaction }),
    countInvoices: (transaction) => Invoice.count({ transaction }),
    addInvoice: (transaction, number) => Invoice.create({ number }, { transaction }),
    pay: (transaction, name) => Payment.create({ name }, { transaction }),
    close: () => client.close(),
  };
}

/** Its writes wait for the flush before the commit. */
async function mikroOrm(clientUrl: string, namesLevel = true): Promise<Orm> {
  const { EntitySchema, MikroORM } = await imported(`@mikro-orm/${isMysql(clientUrl) ? 'mariadb' : 'postgresql'}`);
  const id = { type: 'number', primary: true };
  const Invoice = new EntitySchema({ name: 'Invoice', properties: { id, number: { type: 'number' } } });
  const Payment = new EntitySchema({ name: 'Payment', properties: { id, name: { type: 'string' } } });
  const client = await MikroORM.init({ clientUrl, entities: [Invoice, Payment] });
  return {
    client,
    get root() {
      return client.em.fork();
    },
    transaction: (work) => client.em.transactional(work, optionsFor(clientUrl, namesLevel)),
    async begin() {
      const em = client.em.fork();
      await em.begin(optionsFor(clientUrl, namesLevel));
      return byHand(em);
    },
    savepoint: (em, work) => em.transactional(work),
    raw: (em, sql) => em.execute(sql),
    countInvoices: (em) => em.count(Invoice),
    addInvoice: (em, number) => em.persist(em.create(Invoice, { number })).flush(),
    pay: async (em, name) => void em.create(Payment, { name }),
    close: () => client.close(true),
  };
}

async function mongoose(url: string): Promise<Orm> {
  const { createConnection, Schema } = required('mongoose');
  const client = await createConnection(url).asPromise();
  const Invoice = client.model('invoice', new Schema({ number: Number }), 'invoice');
  const Payment = client.model('payment', new Schema({ name: String }), 'payment');
  await Promise.all([Invoice.init(), Payment.init()]);
  return {
    client,
    root: undefined,
    transaction: (work) => client.transaction(work),
    async begin() {
      const tx = await client.startSession();
      tx.startTransaction();
      return { tx, commit: () => tx.commitTransaction(), rollBack: () => tx.abortTransaction() };
    },
    countInvoices: (session) => Invoice.countDocuments({}, { session }),
    addInvoice: (session, number) => Invoice.create([{ number }], { session }),
    pay: (session, name) => Payment.create([{ name }], { session }),
    close: () => client.close(),
  };
}

/** Each connects to a URL: of MongoDB for Mongoose, of PostgreSQL for Prisma 8, and of PostgreSQL or MySQL for the others. */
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
