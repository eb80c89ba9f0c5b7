import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';

test.each([
  ['fails', { outcome: 'failed', elections: 0 }],
  ['awaits a leader under a preset exit code', { outcome: 'started', elections: 1 }],
  ['awaits a leader', { outcome: 'started', elections: 1 }],
])(
  'an idle process whose bootstrap hook %s does not sit out the 10 s before an election',
  async (hook, expected) => {
    const script = fileURLToPath(new URL('idle-process.mjs', import.meta.url));
    const { stdout } = await promisify(execFile)(process.execPath, [script, hook]);
    const { ms, ...outcome } = JSON.parse(stdout) as { ms: number };
    expect(outcome).toEqual(expected);
    expect(ms).toBeLessThan(10_000);
  },
  60_000,
);
