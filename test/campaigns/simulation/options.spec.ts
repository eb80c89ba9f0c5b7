import { describe, expect, test } from '@jest/globals';
import { UsageError } from '../../../scripts/lib/campaign/options.mjs';
import { readOptions } from '../../../scripts/simulate/options.mjs';
import { planOf } from '../../../scripts/simulate/plan.mjs';

describe('The options of a simulation', () => {
  test('are parsed', () => {
    const plan = JSON.stringify(planOf(1, 'single'));
    const args = ['--minutes', '0.5', '--seed', '42', '--seeds', '7', '--topology', 'redlock', '--plan', plan];
    expect(readOptions(args)).toEqual({ ms: 30_000, seed: 42, seeds: 7, topology: 'redlock', plan, json: false });
  });

  test.each([
    [['--topology', 'ring'], '--topology is "ring"'],
    [['--seeds', '0'], '--seeds is "0"'],
    [['--ticks', 'many'], '--ticks is "many"'],
    [['--ticks', '9', '--topology', 'memory'], 'use --topology single or redlock'],
    [['--calls', 'odd'], '--calls is "odd"'],
    [['--calls', 'mixed', '--topology', 'redlock'], 'needs a queue'],
    [['--plan', '{}'], '--plan must be a plan'],
    [['--plan', 'x'], '--plan must be a plan'],
  ])('reject %j', (args, message) => {
    const read = (): unknown => readOptions(args);
    expect(read).toThrow(UsageError);
    expect(read).toThrow(message);
  });
});
