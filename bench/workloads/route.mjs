import { baseline, importLibrary, own } from '../competitors/own.mjs';
import { ttlMs } from '../competitors/ttl.mjs';
import { measure } from '../lib/measure.mjs';

const CONNECTIONS = 64;

/** @typedef {'Express' | 'Fastify'} Platform */

/** @type {import('./index.mjs').Workload[]} */
export const routeWorkloads = [
  routeWork('route', 'Express', 'orders'),
  routeWork('route-fastify', 'Fastify', 'orders'),
  routeWork('plain-route', 'Express', 'views'),
  routeWork('plain-route-fastify', 'Fastify', 'views'),
];

/**
 * @param {string} name
 * @param {Platform} platform
 * @param {'orders' | 'views'} route only an order takes a lock
 * @returns {import('./index.mjs').Workload}
 */
function routeWork(name, platform, route) {
  return {
    name,
    title: `A Nest route on ${platform}, ${CONNECTIONS} connections, ${route === 'orders' ? 'a key per request' : 'no lock'}`,
    takes: (competitor) => isOwn(competitor) || competitor.group === 'peer',
    staysWarm: true,
    columns: [
      { title: 'requests/s', figure: 'opsPerSecond' },
      { title: 'server CPU, µs/request', figure: 'ownCpuUsPerOp', digits: 1 },
      { title: 'Redis CPU, µs/request', figure: 'redisCpuUsPerOp', digits: 1 },
    ],
    run: (context, competitor) =>
      context.withWorkers(1, async (workers) => {
        let served = 0;
        const work = () => ({ served: ++served });
        const [url] = await Promise.all([serve(context, competitor, platform, work), workers.all('ready')]);
        workers.send('start', url);
        await workers.all('idle');
        const load = async (/** @type {string} */ path, /** @type {number} */ ms) => {
          const before = served;
          workers.send('load', { path, ms });
          await workers.all('idle');
          return { ops: served - before };
        };
        // What locking leaves switched on in a process, such as tracking async contexts, counts for its other routes too.
        await load('orders', 200);
        // Nest and its platforms take several thousand requests to warm up.
        return context.repeat(3_000, (ms) => measure(context.counters, () => load(route, 2 * ms)));
      }),
    worker: sendRequests,
  };
}

/** @param {import('./index.mjs').Competitor} competitor */
function isOwn(competitor) {
  return competitor === own || competitor === baseline;
}

/** @type {NonNullable<import('./index.mjs').Workload['worker']>} */
async function sendRequests(_, { send, told }) {
  const { Pool } = await import('undici');
  send('ready');
  const pool = new Pool(String(await told('start')), { connections: CONNECTIONS });
  let id = 0;
  const request = async (/** @type {string} */ path, /** @type {number} */ until) => {
    while (performance.now() < until) {
      const { statusCode, body } = await pool.request({ method: 'POST', path: `/${path}/${++id}` });
      const text = await body.text();
      if (statusCode !== 201) throw new Error(`The route responded with ${statusCode}: ${text}`);
    }
  };
  for (;;) {
    send('idle');
    const { path, ms } = /** @type {{ path: string, ms: number }} */ (await told('load'));
    const until = performance.now() + ms;
    await Promise.all(Array.from({ length: CONNECTIONS }, () => request(path, until)));
  }
}

/**
 * Starts an app with one route that works under a lock and one that doesn't, and returns its URL.
 *
 * @param {import('./index.mjs').RoundContext} context
 * @param {import('./index.mjs').Competitor} competitor
 * @param {Platform} platform
 * @param {() => object} work
 * @returns {Promise<string>}
 */
async function serve({ lib, url, open }, competitor, platform, work) {
  const { Controller, Module, Param, Post } = await import('@nestjs/common');
  const { NestFactory } = await import('@nestjs/core');
  const library = isOwn(competitor) ? await importLibrary(lib) : undefined;
  const peer = library ? undefined : await open();

  class Shop {
    /** @param {string} id */
    async order(id) {
      if (!peer) return work();
      const release = await peer.acquire(`order:${id}`);
      try {
        return work();
      } finally {
        await release();
      }
    }

    async view() {
      return work();
    }
  }
  const { prototype } = Shop;
  const decorate = (/** @type {string} */ name, /** @type {MethodDecorator[]} */ decorators) => {
    const method = Object.getOwnPropertyDescriptor(prototype, name);
    Object.defineProperty(prototype, name, Reflect.decorate(decorators, prototype, name, method));
  };
  Param('id')(prototype, 'order', 0);
  decorate('order', [Post('orders/:id'), ...(library ? [library.Locked('order:<id>')] : [])]);
  decorate('view', [Post('views/:id')]);
  Controller()(Shop);

  class App {}
  const imports = library ? [library.RedisLockModule.forRoot({ connection: url, ttl: ttlMs })] : [];
  Module({ imports, controllers: [Shop] })(App);
  const adapter =
    platform === 'Fastify'
      ? new (await import('@nestjs/platform-fastify')).FastifyAdapter()
      : new (await import('@nestjs/platform-express')).ExpressAdapter();
  const app = await NestFactory.create(App, adapter, { logger: ['error'] });
  await app.listen(0, '127.0.0.1');
  return app.getUrl();
}
