#!/usr/bin/env node
// Processes contend for locks while servers and processes fail. A seed picks the faults. See docs/internals/how-it-is-tested.md.
import { runCommand } from '../../testkit/campaign/command.mjs';
import { switchIoredis } from '../../testkit/switch-ioredis.mjs';
import { figuresOf } from './report.mjs';
import { readOptions, USAGE } from './options.mjs';
import { run } from './run.mjs';

await switchIoredis();
await runCommand({
  name: 'chaos',
  usage: USAGE,
  readOptions,
  run: async (options, cleanup, said) => figuresOf(await run(options, cleanup, { said })),
});
