#!/usr/bin/env node
// Processes contend for locks while servers and processes fail. A seed picks the faults. See docs/internals/how-it-is-tested.md.
import { runCommand } from '../../testkit/campaign/command.ts';
import { switchIoredis } from '../../testkit/switch-ioredis.ts';
import { figuresOf } from './report.ts';
import { readOptions, USAGE } from './options.ts';
import { run } from './run.ts';

await switchIoredis();
await runCommand({
  name: 'chaos',
  usage: USAGE,
  readOptions,
  run: async (options, cleanup, said) => figuresOf(await run(options, cleanup, { said })),
});
