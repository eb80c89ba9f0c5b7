import { expect, test } from '@jest/globals';
import { slotOf } from './hash-slots.js';

/** What `CLUSTER KEYSLOT` returns. */
const SLOTS = { '': 0, foo: 12_182, bar: 5_061, '{foo}bar}': 12_182 };

test('gives each key its own slot, whichever key came before', () => {
  const keys = ['', 'foo', 'foo', 'bar', 'foo', '', '{foo}bar}', 'bar'] as const;
  expect(keys.map((key) => slotOf(key))).toEqual(keys.map((key) => SLOTS[key]));
});

test('keeps apart the two slots of a key whose tag can end in two places', () => {
  const [short, long] = [SLOTS.foo, slotOf('foo}bar')];
  expect(long).not.toBe(short);
  expect([false, true, true, false].map((greedy) => slotOf('{foo}bar}', greedy))).toEqual([short, long, long, short]);
});

test('hashes a key without a tag as a whole, also on a server with greedy tags', () => {
  expect(slotOf('bar', true)).toBe(SLOTS.bar);
});
