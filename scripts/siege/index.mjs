#!/usr/bin/env node
// Runs a flash sale on four nodes while nodes, servers and networks fail. A seed picks the faults. See
// docs/internals/how-it-is-tested.md.
import { runCommand } from '../../testkit/campaign/command.mjs';
import { readOptions, USAGE } from './options.mjs';
import { figuresOf } from './report.mjs';
import { run } from './run.mjs';

await runCommand({
  name: 'siege',
  usage: USAGE,
  readOptions,
  run: async (options, cleanup, said) => figuresOf(await run(options, cleanup, { said })),
});
