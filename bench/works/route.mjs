import { importLibrary, own, ownWithoutHttp } from '../competitors/own.mjs';
import { redisSemaphore } from '../competitors/redis-semaphore.mjs';
import { ttlMs } from '../competitors/ttl.mjs';
import { measure } from '../lib/measure.mjs';

const CONNECTIONS = 64;

/** @type {import('./index.mjs').Work} */
export const route = {
  name: 'route',
  title: `A Nest route on Express, ${CONNECTIONS} connections, a key per request`,
  takes: (competitor) => [own, ownWithoutHttp, redisSemaphore].includes(competitor),
  staysWarm: true,
  run: (context, competitor) =>
    context.withWorkers(1, async (workers) => {
      let served = 0;
      const work = () => ({ served: ++served });
      const [url] = await Promise.all([serve(context, competitor, work), workers.all('ready')]);
      workers.send('start', url);
      await workers.all('idle');
      // Express and Nest take several thousand requests to warm up.
      return context.repeat(3_000, (ms) =>
        measure(context.counters, async () => {
          const before = served;
          workers.send('load', 2 * ms);
          await workers.all('idle');
          return { ops: served - before };
        }),
      );
    }),
  async worker(_, { send, told }) {
    const { Pool } = await import('undici');
    send('ready');
    const pool = new Pool(String(await told('start')), { connections: CONNECTIONS });
    let id = 0;
    const request = async (/** @type {number} */ until) => {
      while (performance.now() < until) {
        const { statusCode, body } = await pool.request({ method: 'POST', path: `/orders/${++id}` });
        const text = await body.text();
        if (statusCode !== 201) throw new Error(`The route responded with ${statusCode}: ${text}`);
      }
    };
    for (;;) {
      send('idle');
      const until = Number(await told('load')) + performance.now();
      await Promise.all(Array.from({ length: CONNECTIONS }, () => request(until)));
    }
  },
};

/**
 * Starts an app whose only route works under a lock, and returns its URL.
 *
 * @param {import('./index.mjs').RoundContext} context
 * @param {import('./index.mjs').Competitor} competitor
 * @param {() => object} work
 * @returns {Promise<string>}
 */
async function serve({ lib, url, open }, competitor, work) {
  const { Controller, Module, Param, Post } = await import('@nestjs/common');
  const { NestFactory } = await import('@nestjs/core');
  const library = competitor === redisSemaphore ? undefined : await importLibrary(lib);
  const peer = library ? undefined : await open();

  class Orders {
    /** @param {string} id */
    async pay(id) {
      if (!peer) return work();
      const release = await peer.acquire(`order:${id}`);
      try {
        return work();
      } finally {
        await release();
      }
    }
  }
  const { prototype } = Orders;
  const decorators = [Post(':id'), ...(library ? [library.Locked('order:<id>')] : [])];
  Param('id')(prototype, 'pay', 0);
  const method = Object.getOwnPropertyDescriptor(prototype, 'pay');
  Object.defineProperty(prototype, 'pay', Reflect.decorate(decorators, prototype, 'pay', method));
  Controller('orders')(Orders);

  class App {}
  const http = competitor === ownWithoutHttp ? false : undefined;
  const imports = library ? [library.RedisLockModule.forRoot({ connection: url, ttl: ttlMs, http })] : [];
  Module({ imports, controllers: [Orders] })(App);
  const app = await NestFactory.create(App, { logger: ['error'] });
  await app.listen(0, '127.0.0.1');
  return app.getUrl();
}
