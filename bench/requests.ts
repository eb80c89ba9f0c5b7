// Two costs that the routes of `npm run bench` don't meet: `node bench/requests.ts`, after `npm run build`. It starts a
// private Redis. `--only`: one of `request`, `locked` and `idempotent`; `--starts`: how often each app starts anew.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { parseArgs } from 'node:util';
import { startRedis } from '../testkit/servers/index.ts';
import { median } from './lib/numbers.ts';

const CONNECTIONS = 64;
const BURST = 256;
const REMEDY = '--no-allocation-site-pretenuring';
const WARM_UP = 15_000;
const ROUNDS = 40;
const REQUESTS_PER_ROUND = 640;
const BODY = JSON.stringify({ item: 1, note: 'a', quantity: 2, address: { city: 'b' }, tags: ['c'] });

/** Sends so many requests to a route, and returns the app's CPU time. */
type Load = (route: string, count: number, connections?: number) => Promise<number>;

interface Case {
  load: Load;
  route: string;
}

const { values } = parseArgs({ options: { only: { type: 'string' }, starts: { type: 'string', default: '5' } } });
let keys = 0;

/** Posts to a route for as long as `hasMore` says. An HTTP client would be too slow to keep all connections busy. */
function keepBusy(socket: Socket, route: string, hasMore: () => boolean) {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const head = `POST /${route} HTTP/1.1\r\nHost: shop\r\nContent-Type: application/json\r\nContent-Length: ${BODY.length}`;
  let response = '';
  const post = () => {
    response = '';
    if (hasMore()) socket.write(`${head}\r\nIdempotency-Key: k-${keys++}\r\n\r\n${BODY}`);
    else resolve();
  };
  socket.on('data', (chunk: string) => {
    response += chunk;
    if (!response.endsWith('}')) return;
    if (response.startsWith('HTTP/1.1 201')) post();
    else reject(new Error(`The route responded with ${response}`));
  });
  post();
  return promise.finally(() => socket.removeAllListeners('data'));
}

async function startApp(stack: DisposableStack, url: string, platform: string, ...flags: string[]): Promise<Load> {
  // V8 shrinks the heap of a process that idles while the others work, and that process then stays slower.
  const execArgv = ['--no-memory-reducer', ...flags];
  const app = fork(new URL('requests/app.ts', import.meta.url), [platform, url], { execArgv });
  const onExit = () => {
    throw new Error('An app has ended');
  };
  app.once('exit', onExit);
  stack.defer(() => app.off('exit', onExit).kill('SIGKILL'));
  const [port] = await once(app, 'message');
  const sockets = Array.from({ length: BURST }, () => connect(port, '127.0.0.1').setNoDelay().setEncoding('latin1'));
  stack.defer(() => sockets.forEach((socket) => socket.destroy()));
  await Promise.all(sockets.map((socket) => once(socket, 'connect')));
  const cpuUs = async (): Promise<number> => {
    app.send('cpu');
    return (await once(app, 'message'))[0];
  };
  return async (route, count, connections = CONNECTIONS) => {
    const before = await cpuUs();
    let sent = 0;
    await Promise.all(sockets.slice(0, connections).map((socket) => keepBusy(socket, route, () => sent++ < count)));
    return (await cpuUs()) - before;
  };
}

/** Lets two cases take turns, and returns the CPU time of the second, relative to the first. */
async function compare(base: Case, other: Case) {
  const first = { ...base, cpuUs: 0 };
  const second = { ...other, cpuUs: 0 };
  for (const { load, route } of [first, second]) await load(route, WARM_UP);
  // Sums, because a median of rounds would leave out the full garbage collections.
  for (let round = 0; round < ROUNDS; round++)
    for (const row of round % 2 ? [second, first] : [first, second])
      row.cpuUs += await row.load(row.route, REQUESTS_PER_ROUND);
  return second.cpuUs / first.cpuUs;
}

/** Measures with new apps and a new Redis each time, because processes differ, and prints the median and each ratio. */
async function report(name: string, what: string, measure: (stack: DisposableStack, url: string) => Promise<number>) {
  if (values.only && values.only !== name) return;
  const ratios: number[] = [];
  while (ratios.length < Number(values.starts)) {
    const server = await startRedis();
    try {
      using stack = new DisposableStack();
      ratios.push(await measure(stack, server.url));
    } finally {
      await server.stop();
    }
  }
  const each = ratios.map((ratio) => ratio.toFixed(2)).join(', ');
  process.stdout.write(`${what}: ${median(ratios).toFixed(2)} (${each})\n`);
}

await report('request', "Express's request as an argument, relative to the values alone", async (stack, url) => {
  const load = await startApp(stack, url, 'Express');
  return compare({ load, route: 'values' }, { load, route: 'request' });
});

for (const route of ['locked', 'idempotent']) {
  await report(route, `Fastify's ${route} handler after a burst, relative to ${REMEDY}`, async (stack, url) => {
    const flagged = await startApp(stack, url, 'Fastify', REMEDY);
    const plain = await startApp(stack, url, 'Fastify');
    // Not every burst changes V8's mind, and one after the first few hundred requests rarely does.
    const burst = async (load: Load) => {
      await load(route, 4, 4);
      await load(route, 15 * BURST, BURST);
    };
    await Promise.all([flagged, plain].map(burst));
    return compare({ load: flagged, route }, { load: plain, route });
  });
}
