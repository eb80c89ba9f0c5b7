#!/usr/bin/env node
// Runs a flash sale on four nodes while nodes, servers and networks fail. A seed picks the faults. See
// docs/internals/how-it-is-tested.md.
import { runCommand } from '../../testkit/campaign/command.ts';
import { readOptions, USAGE } from './options.ts';
import { figuresOf } from './report.ts';
import { run } from './run.ts';

await runCommand({
  name: 'siege',
  usage: USAGE,
  readOptions,
  run: async (options, cleanup, said) => figuresOf(await run(options, cleanup, { said })),
});
