import { expect, test } from '@jest/globals';
import { taskCommand } from './task-command.js';

test.each([
  ['report', { json: true, yes: true }, 'tasks pause report'],
  ["ann's $job", { prefix: 'my shop', db: '1' }, String.raw`tasks pause 'ann'\''s $job' --prefix 'my shop' --db 1`],
  ['-x', { tls: true }, 'tasks pause --tls -- -x'],
  ['report', { sentinel: 'a:1,b:2', masterName: 'main' }, 'tasks pause report --master-name main --sentinel a:1,b:2'],
  ['report', { url: 'redis://:secret@localhost/1' }, 'tasks pause report --url <url>'],
  ['report', { url: 'redis://localhost?password=secret' }, 'tasks pause report --url <url>'],
])('the command for %j with %j is %j', (name, flags, expected) => {
  expect(taskCommand('pause', name, flags)).toBe(expected);
});
