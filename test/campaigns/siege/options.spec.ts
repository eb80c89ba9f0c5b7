import { describe, expect, test } from '@jest/globals';
import { readOptions } from '../../../scripts/siege/options.mjs';

describe('The options of a siege', () => {
  test('are parsed', () => {
    const args = ['--minutes', '0.5', '--seed', '42', '--fsync', 'everysec', '--break', 'gate', '--json'];
    expect(readOptions(args)).toEqual({ ms: 30_000, seed: 42, fsync: 'everysec', break: 'gate', json: true });
  });

  test('accept a number of rolling restarts', () => {
    expect(readOptions(['--restarts', '24', '--break', 'shutdown'])).toMatchObject({ restarts: 24, break: 'shutdown' });
  });

  test('break no part of the app and lose no data by default', () => {
    expect(readOptions(['--seed', '1'])).toEqual({ ms: 60_000, seed: 1, fsync: 'always', json: false });
  });

  test.each([
    [['--fsync', 'no'], '--fsync is "no", but must be always, everysec'],
    [['--break', 'everything'], '--break is "everything", but must be reconciler, index, gate, shutdown'],
    [['--restarts', '0'], '--restarts is "0", but must be a whole number from 1 to 9999'],
    [['--restarts', '2.5'], '--restarts is "2.5"'],
    [['--break', 'shutdown'], 'Add --restarts'],
  ])('reject %j', (args, message) => {
    expect(() => readOptions(args)).toThrow(message);
  });
});
