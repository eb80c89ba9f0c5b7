import { expect, jest, test } from '@jest/globals';
import * as fc from 'fast-check';
import { runs, violation } from '../../../../../test/support/assertions/property.js';
import { TOO_LARGE } from '../../shared/bounded-json.js';
import { fromStoredText, toStoredText } from './stored-text.js';

/** A value is read by the search for plain data, ahead of its turn, and twice in its turn. */
const READS_PER_BYTE = 8;

class Row {}

const LEAVES = [
  undefined,
  null,
  '',
  'text',
  0,
  NaN,
  7n,
  new Date(0),
  new URL('https://shop.example'),
  Buffer.of(1),
  [],
];

let reads = 0;
let allowedReads = Infinity;

/** Throws at the first read too many, since a result of this spec can have trillions of values. */
function countRead<T>(value: T): T {
  if (++reads > allowedReads) throw new Error(`More than ${allowedReads} values were read.`);
  return value;
}

function counted<T extends object>(value: T): T {
  return new Proxy(value, { get: (target, name) => countRead(Reflect.get(target, name)) });
}

function countedCollection<T extends Set<unknown> | Map<unknown, unknown>>(collection: T): T {
  const members = [...collection];
  return Object.assign(collection, { [Symbol.iterator]: () => members.values().map(countRead) });
}

const fieldsOf = (values: unknown[]): object => Object.fromEntries(values.map((each, at) => [at, each ?? null]));

const CONTAINERS = {
  array: (values: unknown[]) => counted(values),
  sparse: (values: unknown[]) => counted(Object.assign([values[0]], { length: values.length })),
  object: (values: unknown[]) => counted(fieldsOf(values)),
  instance: (values: unknown[]) => counted(Object.assign(new Row(), fieldsOf(values))),
  toJSON: (values: unknown[]) => ({ toJSON: () => counted(values) }),
  Map: (values: unknown[]) => countedCollection(new Map(values.entries())),
  Set: (values: unknown[]) => countedCollection(new Set(values.map((each) => [each]))),
};

test('the values that are read are in proportion to maxBytes, for any nesting', async () => {
  const level = fc.tuple(fc.constantFrom(...Object.values(CONTAINERS)), fc.constantFrom(1, 2, 30, 400, 5_000));
  const levels = fc.array(level, { minLength: 1, maxLength: 12, size: 'max' });
  const property = fc.property(
    fc.constantFrom<unknown>(...LEAVES),
    levels,
    fc.integer({ min: 1, max: 2_000 }),
    (leaf, all, maxBytes) => {
      const result = all.reduce((inner, [contain, width]) => contain(Array(width).fill(inner)), leaf);
      [reads, allowedReads] = [0, READS_PER_BYTE * (maxBytes + 1)];
      expect(() => toStoredText(result, maxBytes)).not.toThrow();
    },
  );
  const rows = (width: number): [typeof CONTAINERS.array, number] => [CONTAINERS.array, width];
  const examples = [
    [undefined, [rows(400), rows(400)], 2_000],
    [0, Array(12).fill(rows(1_900)), 2_000],
  ] as never[];
  expect(await violation(property, { ...runs(200), examples })).toBeUndefined();
});

test.each<[string, unknown]>([
  ['bytes from a toJSON', { toJSON: () => Buffer.alloc(1_001) }],
  ['a boxed string', Object('x'.repeat(1_001))],
  ['raw JSON', (JSON as { rawJSON?(text: string): object }).rawJSON?.('1'.repeat(1_001))],
])('refuses %s before it reads on', (_, value) => {
  const [keys, toJSON] = [jest.spyOn(Object, 'keys'), jest.fn()];
  const stored = toStoredText([value, { toJSON }], 1_000);
  const longestList = Math.max(0, ...keys.mock.results.map((result) => (result.value as string[]).length));
  keys.mockRestore();
  expect([stored, toJSON.mock.calls, longestList]).toEqual([TOO_LARGE, [], 0]);
});

test("refuses a huge BigInt before the app's toJSON writes its digits", () => {
  const toJSON = jest.fn(() => '');
  Reflect.set(BigInt.prototype, 'toJSON', toJSON);
  try {
    for (const huge of [1n << 5_000n, -1n << 5_000n])
      for (const result of [huge, [huge], { huge }, new Set([huge])])
        expect(toStoredText(result, 1_000)).toBe(TOO_LARGE);
    expect(toJSON).not.toHaveBeenCalled();
  } finally {
    Reflect.deleteProperty(BigInt.prototype, 'toJSON');
  }
});

test.each([10n ** 998n - 1n, 1n - 10n ** 997n])('stores a BigInt whose digits just fit: %#', (value) => {
  expect(fromStoredText(toStoredText(value, 1_000) as string, 'pay')).toBe(value);
});
