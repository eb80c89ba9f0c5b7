import { expect, test } from '@jest/globals';
import { ownHeaders } from './stored-headers.js';

const stored = (value: unknown): unknown => ownHeaders({ 'content-note': value as string }, {})['content-note'];

test.each<[unknown]>([['a'], [5], [true], [null], [undefined], [['a', 5]]])(
  'a header of %p is stored as it is',
  (value) => {
    expect(stored(value)).toEqual(value);
  },
);

test.each<[string, unknown, unknown]>([
  ['NaN', NaN, 'NaN'],
  ['a bigint', 5n, '5'],
  ['a Date', new Date(0), String(new Date(0))],
  ['a Buffer in a list', [Buffer.from('a'), 5], ['a', 5]],
])('%s in a header is stored as it was sent', (_, value, text) => {
  expect(stored(value)).toEqual(text);
});
