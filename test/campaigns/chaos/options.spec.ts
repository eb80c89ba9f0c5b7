import { describe, expect, test } from '@jest/globals';
import { readOptions } from '../../../scripts/chaos/options.mjs';
import { UsageError } from '../../../scripts/lib/campaign/options.mjs';

describe('The options of a chaos run', () => {
  test('are parsed', () => {
    const args = ['--topology', 'cluster', '--minutes', '0.5', '--seed', '42', '--json'];
    expect(readOptions(args)).toEqual({ ms: 30_000, topology: 'cluster', seed: 42, json: true });
  });

  test.each([
    [[], '--topology is missing, but must be single, sentinel, cluster, redlock'],
    [['--topology', 'ring'], '--topology is "ring"'],
  ])('reject %j', (args, message) => {
    const read = (): unknown => readOptions(args);
    expect(read).toThrow(UsageError);
    expect(read).toThrow(message);
  });
});
