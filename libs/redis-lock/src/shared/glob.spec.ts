import { expect, test } from '@jest/globals';
import { longestLiteralOf, matchesGlob } from './glob.js';

test.each([
  ['order:7', 'order:7', true],
  ['order:7', 'order:', false],
  ['order:7', 'rder:7', false],
  ['order:7', '*', true],
  ['', '*', true],
  ['', '', true],
  ['', '?', false],
  ['order:7', 'order:?', true],
  ['order:77', 'order:?', false],
  ['order:😀', 'order:?', true],
  ['order:7:paid', 'order:*:paid', true],
  ['order:7:paid:late', 'order:*:paid', false],
  ['a:paid:b:paid', '*:paid', true],
  ['aab', '*ab', true],
  ['order:7', 'order:7**', true],
  ['a.c', 'a?c', true],
  ['abc', 'a.c', false],
  ['a\nb', 'a*b', true],
  ['[a]', '[a]', true],
])('%j matches %j: %p', (text, pattern, expected) => {
  expect(matchesGlob(text, pattern)).toBe(expected);
});

test('matches quickly with a pattern that makes regular expressions hang', () => {
  const started = performance.now();
  expect(matchesGlob('a'.repeat(1_024), `${'*a'.repeat(200)}*b`)).toBe(false);
  expect(performance.now() - started).toBeLessThan(2_000);
});

test('finds the longest part of a pattern without wildcards', () => {
  expect(['order:*:paid?', '*', '?a*', 'order:7'].map(longestLiteralOf)).toEqual(['order:', '', 'a', 'order:7']);
});
