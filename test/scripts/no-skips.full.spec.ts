import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, test } from '@jest/globals';
import { root } from '../../testkit/run.mjs';
import { describeWithRedisServer } from '../support/servers/redis.js';

async function runTests(
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<{ code: unknown; summary: string }> {
  const runner = spawn(process.execPath, ['--experimental-vm-modules', 'scripts/test/index.ts', ...args], {
    cwd: root,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const closed = once(runner, 'close');
  const summary = (await text(runner.stdout)).trim();
  return { code: (await closed)[0], summary };
}

test.each([
  [[], 1, /^\d+ did not run: no redis-server=0\nFAILED, because no test ran.*\n0 passed, 1 failed, \d+ skipped$/],
  [['--may-skip-all'], 0, /^\d+ did not run: no redis-server=0\n0 passed, 0 failed, \d+ skipped$/],
  [['--no-skips'], 1, /^\d+ FAILED, did not run: no redis-server=0\n0 passed, [1-9]\d* failed$/],
])(
  'with the flags %j, a run on a server that is missing exits with %i',
  async (flags, code, summary) => {
    expect(
      await runTests([...flags, 'test/store/redlock/contract.spec.ts'], { TEST_SERVER: 'redis-server=0' }),
    ).toEqual({
      code,
      summary: expect.stringMatching(summary),
    });
  },
  180_000,
);

test.each([
  ['no such title', 1, /\nFAILED, because no test ran.*\n0 passed, 1 failed, \d+ skipped$/],
  ['lists the slowest specs first', 0, /^\d+ did not run: not asked for\n1 passed, 0 failed, \d+ skipped$/],
])(
  'a run of two specs with -t "%s" exits with %i',
  async (title, code, summary) => {
    const specs = ['test/scripts/run-summary.spec.ts', 'test/support/time/wait-for.spec.ts'];
    expect(await runTests([...specs, '-t', title])).toEqual({ code, summary: expect.stringMatching(summary) });
  },
  180_000,
);

describeWithRedisServer('A run with --no-skips', () => {
  test('passes if it skips only what a store lacks by design', async () => {
    expect(await runTests(['--no-skips', 'test/store/redlock/contract.spec.ts'])).toEqual({
      code: 0,
      summary: expect.stringMatching(/does not apply: this store has no queue\n[^]* 0 failed, \d+ skipped$/),
    });
  }, 180_000);
});
