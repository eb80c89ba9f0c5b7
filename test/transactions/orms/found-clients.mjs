// Starts an app that keeps its client in one way, and says whether a transaction keeps a lock. Nothing connects.
/* oxlint-disable typescript/no-unsafe-assignment, typescript/no-unsafe-member-access, typescript/no-unsafe-call, typescript/no-unsafe-argument, typescript/no-unsafe-return -- the ORMs have no types here */
import { readFileSync } from 'node:fs';
import { registerHooks, stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { Module, Scope } from '@nestjs/common';
import { LazyModuleLoader, NestFactory } from '@nestjs/core';
import { createLockClient, LockService, RedisLockModule, watchTransactions } from 'nestjs-redis-lock';
import { imported } from '../../../testkit/orms/index.ts';
import { ORMS_FOLDER } from '../../../testkit/orms/installed.mjs';
import { say } from '../../support/processes/say.mjs';

/** @type {string[]} */
const loaded = [];
registerHooks({
  load(url, context, next) {
    loaded.push(url);
    // Node runs no TypeScript below `node_modules`, where Prisma's client is generated.
    if (!url.endsWith('.ts')) return next(url, context);
    return { format: 'module', source: stripTypeScriptTypes(readFileSync(new URL(url), 'utf8')), shortCircuit: true };
  },
});

const drizzle = async () => (await import('drizzle-orm/sqlite-proxy')).drizzle(async () => ({ rows: [] }));

/** A driver adapter whose transactions send nothing. */
const adapter = { provider: 'postgres', adapterName: 'none' };
const statements = { ...adapter, executeRaw: async () => 0, queryRaw: async () => ({}), dispose: async () => {} };
const transaction = { ...statements, options: {}, commit: async () => {}, rollback: async () => {} };
const connect = async () => ({ ...statements, startTransaction: async () => transaction });

/** @param {string} file @returns {Promise<() => any>} */
async function prisma(file = 'esm-client/client.ts') {
  process.chdir(join(ORMS_FOLDER, 'prisma7'));
  const { PrismaClient } = await import(join(process.cwd(), file));
  return () => new PrismaClient({ adapter: { ...adapter, connect } });
}

/** @typedef {{ provider?: object, isAsync?: boolean, run: (db: any, work: () => unknown, app: any) => unknown }} Case */

/** @type {Record<string, () => Promise<Case>>} */
const CASES = {
  async imported() {
    const db = await drizzle();
    return { run: (_, work) => db.transaction(async () => work()) };
  },
  async requestScoped() {
    const { Kysely, DummyDriver, SqliteAdapter, SqliteQueryCompiler } = await imported('kysely');
    const dialect = {
      createAdapter: () => new SqliteAdapter(),
      createDriver: () => new DummyDriver(),
      createQueryCompiler: () => new SqliteQueryCompiler(),
    };
    process.chdir(ORMS_FOLDER);
    const provider = { useFactory: () => new Kysely({ dialect }), scope: Scope.REQUEST };
    return { provider, run: (db, work) => db.transaction().execute(work) };
  },
  async boundInPrivateField() {
    const db = await drizzle();
    class Database {
      #transaction = db.transaction.bind(db);
      /** @param {() => Promise<unknown>} work */
      async run(work) {
        return this.#transaction(work);
      }
    }
    return { provider: { useClass: Database }, isAsync: true, run: (service, work) => service.run(work) };
  },
  async lazyModule() {
    class Lazy {}
    Module({})(Lazy);
    return {
      async run(_, work, app) {
        /** @type {any} */
        let db;
        await app.get(LazyModuleLoader).load(async () => ((db = await drizzle()), Lazy));
        return db.transaction(work);
      },
    };
  },
  async prismaInCommonJs() {
    const db = (await prisma('client/index.js'))();
    return { run: (_, work) => db.$transaction(work) };
  },
  async prismaBound() {
    const client = (await prisma())();
    const useValue = { client, $transaction: client.$transaction.bind(client) };
    return { provider: { useValue }, run: (db, work) => db.$transaction(work) };
  },
  async prismaBehindProxy() {
    const service = { client: (await prisma())() };
    const useValue = new Proxy(service, { get: (self, name) => Reflect.get(name in self ? self : self.client, name) });
    return { provider: { useValue }, run: (db, work) => db.$transaction(work) };
  },
  async prismaImported() {
    const db = (await prisma())();
    return { run: (_, work) => db.$transaction(work) };
  },
  async prismaNamed() {
    const db = watchTransactions((await prisma())());
    return { run: (_, work) => db.$transaction(work) };
  },
  none: async () => ({ run: (_, work) => work() }),
};

const { name, withNest = true } = JSON.parse(process.argv[2] ?? '{}');
const { provider = { useValue: 0 }, isAsync, run } = await /** @type {() => Promise<Case>} */ (CASES[name])();
/** @type {string[]} */
const warnings = [];
const options = /** @type {const} */ ({ store: 'memory' });
class App {}
Module({
  providers: [/** @type {any} */ ({ provide: 'DB', ...provider })],
  imports: withNest
    ? [isAsync ? RedisLockModule.forRootAsync({ useFactory: async () => options }) : RedisLockModule.forRoot(options)]
    : [],
})(App);
const logger = { log() {}, error() {}, warn: (/** @type {string} */ line) => warnings.push(line) };
const app = await NestFactory.createApplicationContext(App, { logger, abortOnError: false });
const locks = withNest ? app.get(LockService) : createLockClient(options);
const isKept = await run(
  await app.resolve('DB'),
  async () => locks.run('invoice', () => 1).then(async () => locks.isLocked('invoice')),
  app,
);
say('done', {
  isKept,
  warnings,
  loadedOrms: loaded.filter((url) => /node_modules.(?:drizzle|kysely|@mikro|@prisma)/u.test(url)).length,
});
await (withNest ? app.close() : locks.close());
