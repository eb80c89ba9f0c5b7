import { describe, expect, test } from '@jest/globals';
import { PatchedCopy } from '../history/patched-copy.js';
import { RULES } from '../history/rules.js';
import { CAMPAIGN_SEED } from '../../support/assertions/seed.js';
import { shareOf, simulate, simulateSeeds } from './simulate.js';

describe('npm run simulate', () => {
  test(`finds no broken rule in ${shareOf(400)} seeds`, async () => {
    const half = shareOf(200);
    const halves = await Promise.all(
      [0, half].map(async (from) => simulateSeeds(CAMPAIGN_SEED + from, half, '--json')),
    );
    for (const { code, out, err, figures } of halves) {
      if (code !== 0) throw new Error(`It ended with ${code}.\n${out}\n${err}`);
      expect(figures['seeds']?.value).toBe(half);
      expect(figures['acquisitions']?.value).toBeGreaterThan(shareOf(50_000));
    }
  }, 600_000);

  test('produces the same history for the same seed', async () => {
    const [one, other] = await Promise.all([simulateSeeds(5, 16, '--json'), simulateSeeds(5, 16, '--json')]);
    expect(one.figures['seeds']?.value).toBe(16);
    expect(one.figures['history']).toEqual(other.figures['history']);
    const { figures } = await simulateSeeds(6, 16, '--json');
    expect(figures['history']).not.toEqual(one.figures['history']);
  }, 120_000);

  test('prints a broken rule as a short trace that can be replayed', async () => {
    const copy = await PatchedCopy.make([RULES.onlyOwnersRelease.patch]);
    const { folder } = copy;
    const { code, out } = await simulateSeeds(60, 300, '--topology', 'single', '--library', folder);
    expect(code).toBe(1);
    const [, plan = ''] = /--plan '(.*)'/.exec(out) ?? [];
    expect(JSON.parse(plan)).toMatchObject({ faults: [], slow: 0 });
    const again = await simulate('--plan', plan, '--library', folder);
    await copy.remove();
    const [broken = ''] = /BROKEN: .*/.exec(out) ?? [];
    expect(broken).toMatch(/has "\w+" while client \d, caller \d .* still has it/);
    expect(again.out).toContain(broken);
    // Without the fault, the same trace ends well.
    expect(await simulate('--plan', plan)).toMatchObject({ code: 0 });
  }, 120_000);
});
