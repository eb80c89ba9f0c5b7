import { expect } from '@jest/globals';
import type { Patch } from '../history/patched-copy.js';
import { testMutant } from '../history/test-mutant.js';
import { simulate } from './simulate.js';

/** Where a search begins: at a seed, with the flags that choose its plans, or at the seed of one given plan. */
type Start =
  { readonly seed: number; readonly flags: readonly string[] } | { readonly plan: { readonly seed: number } };

/** A search that finds nothing ends before its test times out. */
const LIMITS = ['--seeds', '5000', '--minutes', '8'];

/** Tests that some seed makes a mutant break a rule, and that the real library passes that seed. */
export function testDetection(title: string, patch: Patch | Patch[], rule: RegExp, start: Start): void {
  const first = 'plan' in start ? start.plan.seed : start.seed;
  const play = async (seed: number, ...args: string[]): Promise<readonly string[] | undefined> => {
    const from =
      'plan' in start ? ['--plan', JSON.stringify({ ...start.plan, seed })] : ['--seed', String(seed), ...start.flags];
    const { err, figures } = await simulate(...from, ...args, '--json');
    expect(err).toBe('');
    return figures['broken rules']?.details;
  };
  testMutant(title, patch, async (copy) => {
    // A crash ends the search too, because it would hide the rule in every seed.
    const search = [...LIMITS, '--rule', `${rule.source}|^uncaught: `, '--library', copy.folder];
    const [found = 'no seed'] = (await play(first, ...search)) ?? [];
    const [, seed, violation = found] = /^seed (\d+): (.*)/s.exec(found) ?? [];
    expect(violation).toMatch(rule);
    expect(await play(Number(seed), '--seeds', '1')).toEqual([]);
  });
}
