import { expect, test } from '@jest/globals';
import { closestTemplate, fitsTemplate } from './templates.js';

test.each([
  ['cart:7:checkout', 'cart:<>:checkout', true],
  ['cart:7:checkout', 'cart:<>', true],
  ['seat-12-b', 'seat-<>-<>', true],
  ['report', 'report', true],
  ['reports', 'report', false],
  ['cart:7:view', 'cart:<>:checkout', false],
  ['cart:7:8:checkout', 'cart:<>:checkout', false],
  ['cart::checkout', 'cart:<>:checkout', false],
  ['seat-12', 'seat-<>-<>', false],
  ['a', 'a<>a', false],
])('whether %s fits %s: %s', (key, template, fits) => {
  expect(fitsTemplate(key, template)).toBe(fits);
});

test('the closest template is the one with the most literal text, or else the guess', () => {
  const templates = ['<>', 'cart:<>:checkout', 'cart:<>:<>', 'order:<>:checkout'];
  expect(closestTemplate('cart:7:checkout', templates, 'cart:<>')).toBe('cart:<>:checkout');
  expect(closestTemplate('cart:7', templates, 'cart:<>')).toBe('cart:<>');
});
