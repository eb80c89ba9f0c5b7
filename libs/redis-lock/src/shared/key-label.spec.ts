import { expect, test } from '@jest/globals';
import { stripKeyValues } from './key-label.js';

test.each([
  ['order:7:9', 'order:<>'],
  ['order-7', 'order-<>'],
  ['sync-order:7', 'sync-order:<>'],
  ['account:ann@example.com', 'account:<>'],
  ['session:01ARZ3NDEKTSV4RRFFQ69G5FAV/cart', 'session:<>'],
  ['files/ann/cv.pdf', 'files/<>'],
  ['user_ann_7', 'user_<>'],
  ['ann-lee@example.com', '<>'],
  ['ann.lee:cart', '<>'],
  ['3f2504e0-4f89-11d3-9a0c-0305e82c3301', '<>'],
  ['nightly-report', 'nightly-report'],
  ['订单:张三', '订单:<>'],
])('%s becomes %s', (key, label) => {
  expect(stripKeyValues(key)).toBe(label);
});
