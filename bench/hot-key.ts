#!/usr/bin/env node
// One hot key on three nodes: the same route with this library and with the peers. See README.md.
import { parseArgs } from 'node:util';
import { Cleanup, cleanUpOnSignals } from '../testkit/cleanup.ts';
import { setUp } from './lib/setup.ts';

const cleanup = new Cleanup();
cleanUpOnSignals(cleanup);
try {
  const { values } = parseArgs({
    options: {
      json: { type: 'boolean', default: false },
      rounds: { type: 'string', default: '7' },
      seconds: { type: 'string', default: '5' },
      'in-flight': { type: 'string', default: '60' },
      retry: { type: 'string' },
      durable: { type: 'boolean', default: false },
    },
  });
  const numberOf = (name: 'rounds' | 'seconds' | 'in-flight' | 'retry') => {
    const number = Number(values[name]);
    if (!(number >= 1)) throw new Error(`--${name} is "${values[name]}", but must be a number from 1`);
    return number;
  };
  const options = {
    rounds: numberOf('rounds'),
    seconds: numberOf('seconds'),
    inFlight: numberOf('in-flight'),
    retryMs: values.retry === undefined ? undefined : numberOf('retry'),
    durable: values.durable,
  };
  await setUp({ ownLib: true });
  // What follows needs the packages.
  const { measure } = await import('./hot-key/run.ts');
  const { rowsOf, textReport } = await import('./hot-key/report.ts');
  const rows = rowsOf(await measure(options, cleanup));
  await cleanup.run();
  process.stdout.write(`${textReport(rows, options)}\n`);
  if (values.json) process.stdout.write(`${JSON.stringify({ options, rows })}\n`);
} catch (error) {
  // What fails after a signal fails because everything is being stopped.
  if (!cleanup.started) {
    process.stderr.write(`${error instanceof Error ? error.stack : String(error)}\n`);
    process.exitCode = 1;
  }
  await cleanup.run();
  process.exit();
}
