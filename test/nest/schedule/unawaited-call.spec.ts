import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';

test("a skipped call that nobody awaits is logged and handled, unlike the work's own error", async () => {
  const script = fileURLToPath(new URL('unawaited-call.mjs', import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [script]);
  const eachWay = ['Error: The work broke', 'TASK_SKIPPED'];
  expect(JSON.parse(stdout)).toEqual([...eachWay, ...eachWay]);
}, 60_000);
