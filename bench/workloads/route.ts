import { randomUUID } from 'node:crypto';
import type { Dispatcher } from 'undici';
import type { Competitor } from '../competitors/index.ts';
import { importLibrary } from '../competitors/own.ts';
import { ttlMs } from '../competitors/ttl.ts';
import { measure } from '../lib/measure.ts';
import type { WorkerSide } from '../lib/workers.ts';
import type { RoundContext, Workload } from './index.ts';
import { isOwn } from './takes.ts';

const CONNECTIONS = 64;

/** The argument of each decorator. */
const KEYS = { Locked: 'order:<id>', LockedHandler: 'order:<params.id>', IdempotentHandler: 'order:<params.id>' };

/** The lines of an order: 10 kB of JSON. */
const LINES = Array.from({ length: 60 }, (_, at) => ({
  sku: `SKU-${1000 + at}`,
  title: `An article with the number ${at}`,
  quantity: 1 + (at % 4),
  price: { amount: 1999 + at, currency: 'EUR' },
  tags: ['sale', 'new'],
  isGift: false,
  note: null,
}));

type Platform = 'Express' | 'Fastify';
type Guard = keyof typeof KEYS;

export const routeWorkloads: Workload[] = [
  routeWork('route', 'Express', 'orders'),
  routeWork('route-fastify', 'Fastify', 'orders'),
  routeWork('plain-route', 'Express', 'views'),
  routeWork('plain-route-fastify', 'Fastify', 'views'),
  routeWork('handler', 'Express', 'orders', 'LockedHandler'),
  routeWork('handler-fastify', 'Fastify', 'orders', 'LockedHandler'),
  routeWork('idempotent', 'Express', 'orders', 'IdempotentHandler'),
  routeWork('idempotent-fastify', 'Fastify', 'orders', 'IdempotentHandler'),
  routeWork('idempotent-10kb', 'Fastify', 'orders', 'IdempotentHandler', LINES),
  routeWork('replay', 'Fastify', 'repeats', 'IdempotentHandler'),
];

/**
 * @param route a view takes no lock, and a repeat is an order that was sent before
 * @param guard this library's decorator on an order
 * @param lines what each request and each response also carry
 */
function routeWork(
  name: string,
  platform: Platform,
  route: 'orders' | 'repeats' | 'views',
  guard: Guard = 'Locked',
  lines?: object[],
): Workload {
  const isIdempotent = guard === 'IdempotentHandler';
  return {
    name,
    title: `A Nest route on ${platform}, ${CONNECTIONS} connections, ${route === 'views' ? 'no lock' : `@${guard}, a key per ${route === 'orders' ? 'request' : 'connection'}`}${lines ? ', 10 kB each way' : ''}`,
    takes: (competitor) => isOwn(competitor) || competitor.group === (isIdempotent ? 'idempotency' : 'peer'),
    staysWarm: true,
    columns: [
      { title: 'requests/s', figure: 'opsPerSecond' },
      { title: 'server CPU, µs/request', figure: 'ownCpuUsPerOp', digits: 1 },
      { title: 'Redis CPU, µs/request', figure: 'redisCpuUsPerOp', digits: 1 },
    ],
    run: (context, competitor) =>
      context.withWorkers(1, async (workers) => {
        let served = 0;
        const work = () => (lines ? { served: ++served, lines } : { served: ++served });
        const [url] = await Promise.all([serve(context, competitor, platform, guard, work), workers.all('ready')]);
        workers.send('start', url);
        await workers.all('idle');
        const load = async (path: string, ms: number) => {
          workers.send('load', { path, ms });
          const [ops] = await workers.all('idle');
          return { ops: Number(ops) };
        };
        // What locking leaves switched on in a process, such as tracking async contexts, counts for its other routes too.
        await load('orders', 200);
        // Nest and its platforms take several thousand requests to warm up.
        return context.repeat(3_000, (ms) => measure(context.counters, () => load(route, 2 * ms)));
      }),
    worker: (_, side) => sendRequests(side, isIdempotent, JSON.stringify({ amount: 1, lines })),
  };
}

/** @param json the body of an idempotent request */
async function sendRequests({ send, told }: WorkerSide, isIdempotent: boolean, json: string) {
  const { Pool } = await import('undici');
  send('ready');
  const pool = new Pool(String(await told('start')), { connections: CONNECTIONS });
  let id = 0;
  let answered = 0;
  const post = async (request: Dispatcher.RequestOptions) => {
    const { statusCode, body } = await pool.request(request);
    const text = await body.text();
    answered++;
    if (statusCode !== 201) throw new Error(`The route responded with ${statusCode}: ${text}`);
    return text;
  };
  const postUntil = async (path: string, until: number) => {
    const next = () => ({
      method: 'POST',
      path: `/${path === 'views' ? path : 'orders'}/${++id}`,
      ...(isIdempotent && newPayment(json)),
    });
    for (let request = next(); ; request = path === 'repeats' ? request : next()) {
      const text = await post(request);
      if (performance.now() >= until) return { request, text };
    }
  };
  for (;;) {
    send('idle', answered);
    answered = 0;
    const { path, ms } = (await told('load')) as { path: string; ms: number };
    const until = performance.now() + ms;
    const [last] = await Promise.all(Array.from({ length: CONNECTIONS }, () => postUntil(path, until)));
    // Each run of the handler returns another number.
    if (isIdempotent && last && (await post(last.request)) !== last.text)
      throw new Error("The response wasn't replayed");
  }
}

/** The key is random, because both builds store their responses in the same Redis. */
function newPayment(body: string) {
  return { headers: { 'content-type': 'application/json', 'idempotency-key': randomUUID() }, body };
}

/** What a competitor adds to the app: a module and a decorator, or a client that the handler calls. */
async function partsOf({ lib, url, open }: RoundContext, competitor: Competitor, guard: Guard) {
  if (competitor.group === 'peer') {
    const peer = await open();
    return guard === 'Locked'
      ? { imports: [], guards: [], peer }
      : { imports: [], guards: [await interceptorOf(peer)] };
  }
  if (competitor.group === 'idempotency') {
    const { Idempotent, NodeIdempotencyModule, StorageAdapterEnum } = await import('@node-idempotency/nestjs');
    const storage = { adapter: StorageAdapterEnum.redis, options: { url } };
    return { imports: [NodeIdempotencyModule.forRootAsync({ storage })], guards: [Idempotent()] };
  }
  const { RedisLockModule, [guard]: decorator } = await importLibrary(lib);
  return { imports: [RedisLockModule.forRoot({ connection: url, ttl: ttlMs })], guards: [decorator(KEYS[guard])] };
}

/** Locks around the pipes and the handler, as `@LockedHandler` does. */
async function interceptorOf(peer: Awaited<ReturnType<RoundContext['open']>>) {
  const { UseInterceptors } = await import('@nestjs/common');
  const { defer, lastValueFrom } = await import('rxjs');
  return UseInterceptors({
    intercept: (context, next) =>
      defer(async () => {
        const release = await peer.acquire(`order:${context.switchToHttp().getRequest().params.id}`);
        try {
          return await lastValueFrom(next.handle());
        } finally {
          await release();
        }
      }),
  });
}

/** Starts an app with one route that works under a lock and one that doesn't, and returns its URL. */
async function serve(
  context: RoundContext,
  competitor: Competitor,
  platform: Platform,
  guard: Guard,
  work: () => object,
): Promise<string> {
  const { Controller, Module, Param, Post } = await import('@nestjs/common');
  const { NestFactory } = await import('@nestjs/core');
  const { imports, guards, peer } = await partsOf(context, competitor, guard);

  class Shop {
    async order(id: string) {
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
  const decorate = (name: string, decorators: MethodDecorator[]) => {
    const method = Object.getOwnPropertyDescriptor(prototype, name);
    Object.defineProperty(prototype, name, Reflect.decorate(decorators, prototype, name, method));
  };
  Param('id')(prototype, 'order', 0);
  decorate('order', [Post('orders/:id'), ...guards]);
  decorate('view', [Post('views/:id')]);
  Controller()(Shop);

  class App {}
  Module({ imports, controllers: [Shop] })(App);
  const adapter =
    platform === 'Fastify'
      ? new (await import('@nestjs/platform-fastify')).FastifyAdapter()
      : new (await import('@nestjs/platform-express')).ExpressAdapter();
  const app = await NestFactory.create(App, adapter, { logger: ['error'] });
  await app.listen(0, '127.0.0.1');
  return app.getUrl();
}
