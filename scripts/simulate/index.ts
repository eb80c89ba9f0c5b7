#!/usr/bin/env node
// Runs real clients against simulated servers. A seed determines timing, randomness and the network. See
// docs/internals/how-it-is-tested.md.
import { runCommand } from '../../testkit/campaign/command.ts';
import { readOptions, USAGE } from './options.ts';
import { run } from './run.ts';

// Nobody reads the stacks of the many errors that callers get.
Error.stackTraceLimit = 0;

await runCommand({
  name: 'simulate',
  usage: USAGE,
  readOptions,
  run: async (options, _, said) => run(options, said),
});
