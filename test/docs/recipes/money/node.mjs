// One node that runs a recipe. Its parent makes one call at a time, and can pause that call after any await.
import { enableCompileCache, registerHooks } from 'node:module';
import { pathToFileURL } from 'node:url';
import { ORMS_FOLDER } from '../../../../testkit/orms/installed.mjs';

/** @type {import('./recipe-node.js').NodeSettings} */
const settings = JSON.parse(process.argv[2] ?? '{}');

// A trial starts a node for each await.
enableCompileCache();
if (settings.orm === 'TypeORM 0.3') {
  const parentURL = pathToFileURL(`${ORMS_FOLDER}/package.json`).href;
  registerHooks({
    resolve: (name, context, next) =>
      name === 'typeorm' ? next('typeorm-0.3', { ...context, parentURL }) : next(name, context),
  });
}
const { NestFactory } = await import('@nestjs/core');
const { currentLock, RedisLockModule } = await import('nestjs-redis-lock');
const { DataSource, getMetadataArgsStorage } = await import('typeorm');

/** @param {object} message */
const send = (message) => process.send?.(message);
/** @type {PromiseWithResolvers<unknown>} */
let reply;
let call = { awaits: 0, pauseAfter: 0, resumed: Promise.withResolvers() };

/** The compiler has put this around whatever the recipe awaits. @param {unknown} promise */
async function afterAwait(promise) {
  const value = await promise;
  if (++call.awaits !== call.pauseAfter) return value;
  send({ paused: true });
  const checksLock = await call.resumed.promise;
  // Like a renewal, this tells the library that the lock is lost. Some awaits are outside the lock.
  if (checksLock) await Promise.try(async () => currentLock().extend()).catch(() => {});
  return value;
}

const outside = Object.fromEntries(
  settings.outside.map((name) => [
    name,
    async (/** @type {unknown[]} */ ...args) => {
      reply = Promise.withResolvers();
      send({ asks: name, args });
      return reply.promise;
    },
  ]),
);
const exported = Object.assign({}, ...(await Promise.all(settings.files.map(async (file) => import(file)))));
const dataSource = await new DataSource({
  type: settings.database,
  url: settings.databaseUrl,
  entities: getMetadataArgsStorage().tables.map(({ target }) => target),
  dropSchema: settings.createsTables,
  synchronize: settings.createsTables,
}).initialize();
// A block uses these without importing them.
Object.assign(globalThis, { afterAwait, dataSource }, outside, exported);

const { Courier, PrismaService } = exported;
const classes = settings.providers.map((name) => exported[name]);
const isRoute = settings.method.startsWith('/');
const root = {
  module: class App {},
  imports: [
    // The limits allow for a busy machine. No recipe blocks the event loop, and the thread would slow each start.
    RedisLockModule.forRoot({ connection: settings.redisUrl, wait: '50s', commandTimeout: '10s', watchdog: 'main' }),
    ...(Courier ? (await import('../domain-events-app.mjs')).importsFor(dataSource) : []),
  ],
  controllers: isRoute ? classes : [],
  providers: [
    ...(isRoute ? [] : classes),
    { provide: DataSource, useValue: dataSource },
    ...(Courier ? [{ provide: Courier, useValue: outside }] : []),
    ...(PrismaService ? [PrismaService] : []),
  ],
};
const invoke = await (isRoute ? startServer() : startService());

async function startService() {
  const service = (await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false })).get(
    classes[0],
  );
  return async (/** @type {unknown[]} */ args) => service[settings.method](...args);
}

async function startServer() {
  const app = await NestFactory.create(root, { logger: false, abortOnError: false });
  /** @type {unknown} */
  let userId;
  app.useGlobalGuards({
    canActivate: (context) => Boolean(Object.assign(context.switchToHttp().getRequest(), { user: { id: userId } })),
  });
  await app.listen(0, '127.0.0.1');
  return async (/** @type {any[]} */ [id, key, body]) => {
    userId = id;
    const headers = { 'content-type': 'application/json', 'idempotency-key': key ?? '' };
    const response = await fetch((await app.getUrl()) + settings.method, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
  };
}

/** @param {unknown[]} args @param {number} pauseAfter */
async function run(args, pauseAfter) {
  call = { awaits: 0, pauseAfter, resumed: Promise.withResolvers() };
  const error = await invoke(args).then(() => undefined, String);
  send({ ended: { error, awaits: call.awaits } });
}

process.on('disconnect', () => process.exit());
process.on('message', (/** @type {import('./recipe-node.js').ToNode} */ message) => {
  if ('resume' in message) call.resumed.resolve(message.checksLock);
  else if ('value' in message) reply.resolve(message.value);
  else if ('error' in message) reply.reject(message.error);
  else void run(message.args, message.pauseAfter);
});
send({ tables: dataSource.entityMetadatas.map(({ tableName }) => tableName) });
