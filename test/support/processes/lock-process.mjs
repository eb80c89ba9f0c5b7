// A process that takes the locks in its configuration, and prints an event for each outcome. It reads these lines:
// - `release <key>` releases a lock, which it holds until then.
// - `block <ms>` blocks its event loop.
// - `callbacks` prints how many callbacks it has run.
// - `ask` starts a `wait` that is marked `late`.
// - `password <text>` changes its password.
// In the configuration, `client` has further client options, `wait` may start several `callers` for one key, and
// `password` makes it log in as `app`. On SIGTERM it closes its client and exits by itself.
import { createHook, executionAsyncResource } from 'node:async_hooks';
import { createLockClient } from 'nestjs-redis-lock';
import { createInterface } from 'node:readline';
import { say } from './say.mjs';

let callbacks = 0;
createHook({
  before() {
    if (!(executionAsyncResource() instanceof Promise)) callbacks++;
  },
}).enable();

/** @type {{ url: string, prefix: string, drain?: import('nestjs-redis-lock').Duration, hold?: LockRequest[], wait?: LockRequest[], late?: boolean, client?: import('nestjs-redis-lock').LockClientOptions }} */
const {
  url,
  prefix,
  drain = '10s',
  hold = [],
  wait = [],
  late = false,
  client = {},
} = JSON.parse(process.argv[2] ?? '{}');

/** @typedef {{ key: string, options?: object, callers?: number }} LockRequest */

let { password } = JSON.parse(process.argv[2] ?? '{}');

const locks = createLockClient({
  ...(client.nodes ? {} : { connection: url }),
  prefix,
  shutdown: { drain },
  logger: { warn: (text) => say('warned', { text }) },
  ...(password && { credentials: () => ({ username: 'app', password }) }),
  ...client,
});
locks.events.on('lost', ({ key, reason }) => say('lost', { key, reason }));

/** @type {Map<string, () => void>} */
const releases = new Map();

/** @param {LockRequest} request */
async function work({ key, options }) {
  try {
    await locks.run(
      key,
      async (lock) => {
        const { fencingToken, held } = lock;
        const told = new Promise((resolve) => releases.set(key, () => resolve(undefined)));
        say('obtained', { key, fencingToken, held });
        await told;
      },
      options,
    );
    say('done', { key });
  } catch (error) {
    say('failed', { key, code: /** @type {{ code: string }} */ (error).code });
  }
}

/** @type {Promise<void>[]} */
const all = [];
function ask() {
  for (const request of [...hold, ...wait]) for (let n = 0; n < (request.callers ?? 1); n++) all.push(work(request));
  say('asked');
}
if (late) await locks.isLocked('ready').then(() => say('ready'));
else ask();

const input = createInterface({ input: process.stdin });
input.on('line', (line) => {
  const [what, argument = ''] = line.split(' ');
  if (what === 'password') password = argument;
  if (what === 'ask') ask();
  if (what === 'release') releases.get(argument)?.();
  if (what === 'callbacks') say('callbacks', { count: callbacks });
  if (what === 'block') {
    say('blocking');
    // A busy loop would occupy a core that other processes need.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(argument));
    say('awake');
  }
});

async function shutDown() {
  const closing = locks.close();
  say('SIGTERM');
  await closing;
  await Promise.all(all);
  say('closed');
  input.close();
  process.stdin.destroy();
}
process.once('SIGTERM', () => void shutDown());
