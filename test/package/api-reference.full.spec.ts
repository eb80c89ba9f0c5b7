import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from '@jest/globals';

const root = join(import.meta.dirname, '../..');

test('every export has a docstring, and every link in a docstring resolves', async () => {
  const typedoc = spawn(process.execPath, ['node_modules/typedoc/bin/typedoc', '--emit', 'none', '--pretty', 'false'], {
    cwd: root,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const exited = once(typedoc, 'exit');
  const output = await Promise.all([text(typedoc.stdout), text(typedoc.stderr)]);
  expect(output.join('').split('\n').filter(Boolean)).toEqual([]);
  expect(await exited).toEqual([0, null]);
}, 300_000);
