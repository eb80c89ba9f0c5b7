import { expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { jsonDigest } from './json-digest.js';
import { sortedJson } from './sorted-json.js';

/** Both have the JSON `[null,…]`, but `undefined` forces the general path. */
const quick = (body: unknown) => jsonDigest([null, body], () => {});
const general = (body: unknown) => jsonDigest([undefined, body], () => {});

test('gives the same digest as the general path', async () => {
  const names = ['a', 'B', '', '0', '9', '10', '-1', '01', '4294967294', '4294967295', '😀', '\uffff', '\ud800'];
  const values = [fc.constantFrom(null, -0, ...names), fc.boolean(), fc.double(), fc.string({ unit: 'binary' })];
  const bodies = fc.anything({ key: fc.constantFrom(...names), values, maxDepth: 4, withNullPrototype: true });
  await fc.assert(
    fc.property(bodies, (body) => {
      expect(sortedJson(body)).toBeDefined();
      expect(quick(body)).toBe(general(body));
    }),
    { seed: 1, numRuns: 500 },
  );
});

class Order {
  total = 1;
  id = 2;
}

test.each<[string, unknown]>([
  ['undefined', [undefined]],
  ['a bigint', { id: 1n }],
  ['an instance', new Order()],
  ['a toJSON', Object.assign([1], { toJSON: () => 2 })],
  ['an opaque object', { [Symbol.toStringTag]: 'Upload' }],
  ['a field named __proto__', JSON.parse('{"__proto__":{"a":1}}')],
  ['a deep body', JSON.parse('['.repeat(40) + ']'.repeat(40))],
  ['a long text', 'x'.repeat(200_001)],
  ['a long name', { ['x'.repeat(200_001)]: 1 }],
  ['a long array', Array.from({ length: 200_001 }, () => 0)],
])('leaves %s to the general path', (_, body) => {
  expect(sortedJson(body)).toBeUndefined();
  expect(quick(body)).toBe(general(body));
});

test('an ordinary body is serialized in one step', () => {
  const stringify = jest.spyOn(JSON, 'stringify');
  quick({ lines: [{ sku: 'a' }, { sku: 'b' }] });
  const { length } = stringify.mock.calls;
  stringify.mockRestore();
  expect(length).toBe(1);
});
