import { describe, expect, test } from '@jest/globals';
import { CAMPAIGN_SEED } from '../../support/seed.js';
import { PatchedCopy, type Patch } from '../history/patched-copy.js';
import { REFUSAL_MUTANTS } from '../history/refusal-mutants.js';
import { simulate, type Outcome } from './simulate.js';

async function simulateTicks(seed: number, ...args: string[]): Promise<Outcome> {
  return simulate('--ticks', '3000', '--seed', String(seed >>> 0), '--json', ...args);
}

/** The exit code and the broken rules of a library with a fault. */
async function simulateWith(patch: Patch, seed = 1, ...args: string[]): Promise<unknown[]> {
  const copy = await PatchedCopy.make([patch]);
  const { code, figures } = await simulateTicks(seed, '--library', copy.folder, ...args);
  await copy.remove();
  return [code, figures['broken rules']?.details];
}

describe('The simulation of a scheduled task', () => {
  test('completes or reports each of 3,000 ticks, and breaks no rule', async () => {
    const { code, err, figures } = await simulateTicks(CAMPAIGN_SEED);
    expect({ code, err, broken: figures['broken rules']?.details }).toEqual({ code: 0, err: '', broken: [] });
    expect(figures['ticks']?.value).toBeGreaterThanOrEqual(3_000);
    for (const result of [
      'completed',
      'completed by a retry',
      'completed by hand',
      'paused',
      'missed',
      'exhausted',
      'overlapped',
      'switched off',
      'completed, while deploying',
      'completed late, while deploying',
    ]) {
      expect(figures[result]?.value).toBeGreaterThan(0);
    }
  }, 600_000);

  test('fails if nodes check too rarely', async () => {
    const patch = { find: 'initialMs: 500, maxMs: 5_000', put: 'initialMs: 50_000, maxMs: 50_000' };
    // Few plans leave a tick to a later check, because a call outlasts most faults. This one does.
    expect(await simulateWith(patch, 884)).toEqual([1, [expect.stringMatching(/could have begun/)]]);
  }, 600_000);

  test('fails if the end of a run is not resent', async () => {
    const violation = expect.stringMatching(/: unrecorded: .* abandoned/);
    expect(await simulateWith(REFUSAL_MUTANTS.endOfRunSentOnce, 4)).toEqual([1, [violation]]);
  }, 600_000);

  // A seed is given where few plans can show the fault.
  test.each<[what: string, find: string, put: string, violation: RegExp, seed?: number]>([
    ['nothing is caught up', 'ageMs < catchUpMs', 'false', /: catch-up: /, 127],
    ['missed ticks are not reported', "missed.map((range) => ({ kind: 'missed', ...range }))", '[]', /: silent: /],
    [
      'pauses are ignored',
      'return { ...settings, pauses, declared',
      'return { ...settings, pauses: [], declared',
      /despite a pause|although it was paused/,
    ],
    [
      'a plain task hides its missed ticks',
      'cursor !== undefined && schedule.next(cursor) > until',
      'true',
      /: silent: /,
    ],
    ['a node that shuts down drops a tick that it has claimed', '!due.claimedAt ||', 'true ||', /: dropped: /],
    [
      'a late call is skipped because its tick was reported as missed',
      'storeKeepsRecords && hasStarted(record, tick)',
      'storeKeepsRecords && (record.missed?.tick === tick || hasStarted(record, tick))',
      /: vetoed: /,
    ],
    ['an old cooldown that is too long is not shortened', '!found || !isTooLong(found)', 'true', /: cooldown: /],
    [
      'an old cooldown is ended instead of shortened',
      'token: 0, minHoldMs }',
      'token: 0, minHoldMs: 0 }',
      /: twice: /,
      2037,
    ],
    ['nodes ignore other schedules', 'Math.min(...this.expected.values())', 'Infinity', /: false alarm: /],
    ['nothing is ever overdue', 'due && !isTaken ? due : undefined', 'undefined', /: no alarm: /],
    ['attempts are not counted', '{ tick, attempt: attempt + 1 }', '{ tick, attempt: 2 }', /: attempts: /],
  ])(
    'fails if %s',
    async (...[, find, put, violation, seed]) => {
      expect(await simulateWith({ find, put }, seed)).toEqual([1, [expect.stringMatching(violation)]]);
    },
    600_000,
  );
});

describe('The simulation of a scheduled task on Redlock', () => {
  const redlock = ['--topology', 'redlock'];

  test('runs each of 3,000 ticks once, unless another run blocks it', async () => {
    const { code, err, figures } = await simulateTicks(CAMPAIGN_SEED, ...redlock);
    expect({ code, err, broken: figures['broken rules']?.details }).toEqual({ code: 0, err: '', broken: [] });
    expect(figures['ticks']?.value).toBe(3_000);
    expect(figures['completed, cron']?.value).toBeGreaterThan(0);
    expect(figures['completed, interval']?.value).toBeGreaterThan(0);
  }, 600_000);

  test('fails if a server that is down counts as a vote for the holder after a split vote', async () => {
    const patch = { find: '!state.isPresumed', put: 'true' };
    expect(await simulateWith(patch, 1, ...redlock)).toEqual([1, [expect.stringMatching(/: dropped: /)]]);
  }, 600_000);
});
