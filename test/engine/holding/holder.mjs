// A process that holds the lock "order" and shuts down on SIGTERM like an application. Its work ends when it reads a
// line, or never (`stubborn`). It prints its events, and exits by itself, without process.exit.
import { createLockClient } from 'nestjs-redis-lock';
import { createInterface } from 'node:readline';
import { say } from '../../support/processes/say.mjs';

const { url, prefix, ttl = '30s', drain = '10s', stubborn = false } = JSON.parse(process.argv[2] ?? '{}');

const locks = createLockClient({ connection: url, prefix, shutdown: { drain }, logger: { warn() {} } });
locks.events.on('released', ({ outcome }) => say('released', { outcome }));
locks.events.on('lost', ({ reason }) => say('lost', { reason }));

const input = createInterface({ input: process.stdin });
const firstLine = new Promise((resolve) => input.once('line', resolve));

async function shutDown() {
  say('SIGTERM');
  const closing = locks.close();
  await locks.acquire('another', { wait: 0 }).catch(({ code }) => say('newcomer refused', { code }));
  await closing;
  say('closed');
  input.close();
  process.stdin.destroy();
}
process.once('SIGTERM', () => void shutDown());

const work = locks.run(
  'order',
  async ({ signal, fencingToken }) => {
    signal.addEventListener('abort', () => say('aborted', { reason: signal.reason.reason }));
    say('holding', { fencingToken });
    await (stubborn ? new Promise(() => {}) : firstLine);
    // A nested lock can still be acquired during the drain.
    await locks.run('inner', () => say('inner work'));
    say('end of work');
  },
  { ttl },
);
await locks.acquire('order', { wait: '1m' }).catch(({ code }) => say('waiter refused', { code }));
if (!stubborn) await work;
