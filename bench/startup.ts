// What the module adds to the CPU time of a large app's start: `node bench/startup.ts`, after `npm run build`. It starts a
// private Redis. `--json`: one object as the last line.
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { startRedis } from '../testkit/servers/index.ts';
import { median } from './lib/numbers.ts';

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '21' }, json: { type: 'boolean', default: false } },
});
const app = fileURLToPath(new URL('startup/app.ts', import.meta.url));

/** Starts the app in a new process, and returns the CPU time in ms. */
function start(...args: string[]) {
  return Number(execFileSync(process.execPath, [app, ...args], { encoding: 'utf8' }));
}

const server = await startRedis();
try {
  const rounds = Array.from({ length: Number(values.rounds) }, () => ({ without: start(), own: start(server.url) }));
  const withoutMs = median(rounds.map(({ without }) => without));
  const ratio = median(rounds.map(({ own, without }) => own / without));
  process.stdout.write(
    `The start takes ${withoutMs.toFixed(0)} ms of CPU, and ${ratio.toFixed(2)} × that with the module\n`,
  );
  if (values.json) process.stdout.write(`${JSON.stringify({ withoutMs, ratio })}\n`);
} finally {
  await server.stop();
}
