// A process that requests many keys at once when it reads the line `ask`, and prints the outcomes. The line `close`
// ends it.
import { createLockClient } from 'nestjs-redis-lock';
import { createInterface } from 'node:readline';
import { say } from '../../support/processes/say.mjs';

const { url, prefix, keys } = JSON.parse(process.argv[2] ?? '{}');

const locks = createLockClient({ connection: url, prefix, logger: { warn() {} } });
await locks.isLocked('ready');

async function ask() {
  /** @type {Record<string, number>} */
  const outcomes = {};
  /** @param {string} outcome */
  const count = (outcome) => (outcomes[outcome] = (outcomes[outcome] ?? 0) + 1);
  const all = Array.from({ length: keys }, (_, n) => locks.run(`order-${n}`, () => 'done', { wait: '1m' }));
  await Promise.all(all.map((each) => each.then(count, ({ code }) => count(code))));
  say('settled', { outcomes });
}

async function close() {
  await locks.close();
  input.close();
  process.stdin.destroy();
}

const input = createInterface({ input: process.stdin });
input.on('line', (line) => {
  if (line === 'ask') void ask();
  if (line === 'close') void close();
});
say('ready');
