// A process whose client closes when a line comes in, whatever its connection waits for then. It ends by itself, and says how
// long that took.
import { createLockClient } from 'nestjs-redis-lock';
import { createInterface } from 'node:readline';
import { say } from '../../../support/processes/say.mjs';

const { connection } = JSON.parse(process.argv[2] ?? '{}');

const logger = { warn: (/** @type {string} */ message) => say('warned', { message }) };
// Nothing gives up by itself meanwhile.
const locks = createLockClient({ connection, commandTimeout: '10s', logger });
say('opened');
const input = createInterface({ input: process.stdin });

async function close() {
  input.close();
  process.stdin.destroy();
  const since = performance.now();
  process.once('exit', () => say('ended', { afterMs: performance.now() - since }));
  await locks.close();
}
input.once('line', () => void close());
