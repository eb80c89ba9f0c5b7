import { describe, expect, test } from '@jest/globals';
import { oneOf, readCampaign, UsageError } from '../../../scripts/lib/campaign/options.mjs';

const read = (...args: string[]): unknown => readCampaign(args, { colour: { default: 'red' }, size: {} });

describe('The options of a campaign', () => {
  test("are parsed, including the campaign's own options", () => {
    const options = { ms: 30_000, seed: 42, json: true, colour: 'blue', size: '7' };
    expect(read('--minutes', '0.5', '--seed', '42', '--json', '--colour', 'blue', '--size', '7')).toEqual(options);
  });

  test('default to one minute and a random seed', () => {
    const { seed, ...others } = readCampaign([], { colour: { default: 'red' }, size: {} });
    expect(others).toEqual({ ms: 60_000, json: false, colour: 'red' });
    expect(Number.isInteger(seed) && seed >= 0 && seed < 2 ** 32).toBe(true);
  });

  test.each([
    [['--minutes', 'one'], '--minutes is "one"'],
    [['--minutes', '0'], '--minutes is "0"'],
    [['--minutes', '1e9'], '--minutes is "1e9"'],
    [['--seed', '1.5'], '--seed is "1.5"'],
    [['--seed', ''], '--seed is ""'],
    [['--seed=-1'], '--seed is "-1"'],
    [['--hours', '1'], '--hours'],
    [['single'], 'single'],
  ])('reject %j', (args, message) => {
    expect(() => read(...args)).toThrow(UsageError);
    expect(() => read(...args)).toThrow(message);
  });

  test('can be limited to a list of choices', () => {
    expect(oneOf('colour', 'red', ['red', 'blue'])).toBe('red');
    expect(() => oneOf('colour', 'green', ['red', 'blue'])).toThrow('--colour is "green", but must be red, blue');
    expect(() => oneOf('colour', undefined, ['red', 'blue'])).toThrow('--colour is missing, but must be red, blue');
  });
});
