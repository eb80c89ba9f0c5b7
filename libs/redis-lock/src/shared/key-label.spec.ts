import { expect, test } from '@jest/globals';
import { stripKeyValues } from './key-label.js';

test.each([
  ['order:7:9', 'order:<>:<>'],
  ['order-7', 'order-<>'],
  ['session:01ARZ3NDEKTSV4RRFFQ69G5FAV/cart', 'session:<>/cart'],
  ['payment:3f2504e0-4f89-11d3-9a0c-0305e82c3301', 'payment:<>'],
  ['cart:V1StGXR8Z5jdHi6B', 'cart:<>'],
  ['report:2026-12-17', 'report:<>'],
  ['report-v2', 'report-v2'],
  ['nightly-report', 'nightly-report'],
  ['catalogue:electronics', 'catalogue:electronics'],
  ['订单:7', '订单:<>'],
])('%s becomes %s', (key, label) => {
  expect(stripKeyValues(key)).toBe(label);
});
