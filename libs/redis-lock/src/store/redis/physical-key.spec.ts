import { describe, expect, test } from '@jest/globals';
import { tokenCounterKey, keyOf, physicalKey } from './physical-key.js';

/**
 * The part that Redis Cluster hashes: from the first `{` to the next `}` if that isn't empty, or else the whole key.
 */
function hashed(key: string): string {
  const open = key.indexOf('{');
  const close = key.indexOf('}', open + 1);
  return open >= 0 && close > open + 1 ? key.slice(open + 1, close) : key;
}

const alphabet = ['{', '}', 'a', '\\', '(', ')', ':'];
/** Every string of up to four of these characters. */
const keys = alphabet.flatMap((a) => [
  a,
  ...alphabet.flatMap((b) => [a + b, ...alphabet.flatMap((c) => [a + b + c, ...alphabet.map((d) => a + b + c + d)])]),
]);

describe('physicalKey', () => {
  test('wraps a plain key in braces', () => {
    expect(physicalKey('lock', 'order:1')).toBe('lock:{order:1}');
  });

  test('gives each key and each of its parts a unique name', () => {
    expect(new Set(keys).size).toBe(keys.length);
    const names = keys.flatMap((key) => ['', ':queue', ':waiters'].map((part) => physicalKey('lock', key) + part));
    names.push(tokenCounterKey('lock'));
    expect(new Set(names).size).toBe(names.length);
  });

  test('is reversed by keyOf', () => {
    expect(keys.map((key) => keyOf('my:lock', physicalKey('my:lock', key)))).toEqual(keys);
    for (const key of ['', '{tag}x', 'x{tag}', '{tag}', '{a}{b}', 'a{}b', '订单:\n{']) {
      expect(keyOf('lock', physicalKey('lock', key))).toBe(key);
    }
  });

  test('never gives two prefixes the same name', () => {
    const prefixes = ['lock', 'lock:a', 'lock:', 'a', 'lock:fence'];
    const names = prefixes.flatMap((prefix) => [
      tokenCounterKey(prefix),
      ...keys.map((key) => physicalKey(prefix, key)),
    ]);
    expect(new Set(names).size).toBe(names.length);
  });

  test('puts all names of one key in the same slot, whatever the key is', () => {
    for (const key of keys) {
      const name = physicalKey('lock', key);
      expect({ key, hashed: hashed(`${name}:queue`) }).toEqual({ key, hashed: hashed(name) });
      expect(hashed(name)).not.toBe(name);
    }
  });

  test('preserves a non-empty hash tag in the key', () => {
    expect(hashed(physicalKey('lock', '{user1}:order'))).toBe('user1');
    expect(hashed(physicalKey('lock', 'order:{user1}'))).toBe('user1');
    expect(hashed(physicalKey('lock', 'order:{}:{user1}{b}'))).toBe('user1');
  });
});
