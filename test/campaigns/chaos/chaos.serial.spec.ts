import { describe, expect, test } from '@jest/globals';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { figuresOf } from '../../../scripts/chaos/report.ts';
import { run } from '../../../scripts/chaos/run.ts';
import { isGood } from '../../../testkit/campaign/figures.ts';
import { Cleanup } from '../../../testkit/cleanup.ts';
import { testMutant } from '../history/test-mutant.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { CAMPAIGN_SEED } from '../../support/assertions/seed.js';

const SCRIPT = fileURLToPath(new URL('../../../scripts/chaos/index.ts', import.meta.url));

/** Runs the program as `npm run chaos` does. */
async function chaos(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [SCRIPT, ...args], { env: { ...process.env, NODE_OPTIONS: '' } }, (error, out, err) => {
      const code = error ? Number(error.code) : 0;
      resolve({ code, out, err });
    });
  });
}

describe('npm run chaos', () => {
  test('exits with 2 and explains the problem when it cannot run', async () => {
    const { code, err } = await chaos('--topology', 'ring');
    expect(code).toBe(2);
    expect(err).toContain('--topology is "ring"');
    expect(err).toContain('npm run chaos -- --topology single|sentinel|cluster|redlock');
  });
});

describeWithRedisServer('A few seconds of chaos', () => {
  // With Sentinels and with Redlock, specs of their own let processes contend while servers fail.
  test('cause no overlap, lost update or leftover key, on a single server and in a Cluster', async () => {
    const topologies = ['single', 'cluster'];
    const args = ['--seed', String(CAMPAIGN_SEED), '--minutes', '0.12'];
    const all = await Promise.all(topologies.map(async (each) => chaos('--topology', each, ...args)));
    for (const { code, out, err } of all) {
      if (code !== 0) throw new Error(`It ended with ${code}.\n${out}\n${err}`);
      expect(out).toMatch(/unhandled rejections +0\n$/);
    }
  }, 400_000);

  const patch = { find: 'if owner == member then', put: 'if owner then' };
  testMutant('detect a library that lets others into a held lock', patch, async (copy) => {
    const cleanup = new Cleanup();
    try {
      const options = { topology: 'single', ms: 5_000, seed: 1 } as const;
      const figures = figuresOf(await run(options, cleanup, { library: copy.path }));
      expect(isGood(figures)).toBe(false);
      const overlaps = figures.find(({ name }) => name === 'overlaps of valid holds');
      expect(overlaps?.value).toBeGreaterThan(0);
    } finally {
      await cleanup.run();
    }
  });
});
