import { Readable } from 'node:stream';
import { expect, test } from '@jest/globals';
import { buildSchema, type GraphQLObjectType } from 'graphql';
import { HeldIterator, wrapIfStream } from './held-iterator.js';

const schema = buildSchema(`
  type Page { size: Int }
  type Query { page: Page, list: [Int!]! }
  type Subscription { feed: Page }
`);

async function* rows() {
  yield 1;
}
const iterable = { [Symbol.asyncIterator]: rows };

test.each([
  ['an async iterable', 'Query', 'page', false, iterable],
  ['an async iterable', 'Query', 'list', true, iterable],
  ['an async iterable', 'Subscription', 'feed', true, iterable],
  ['an iterator', 'Query', 'page', true, rows()],
  ['a Readable', 'Query', 'page', true, Readable.from([])],
  ['an array', 'Query', 'list', false, [1]],
  ['null', 'Query', 'list', false, null],
])('%s from %s.%s holds the lock: %s', (_, type, field, isHeld, result) => {
  const parentType = schema.getType(type) as GraphQLObjectType;
  const wrapped = wrapIfStream(result, { schema, parentType, returnType: parentType.getFields()[field]?.type });
  expect([wrapped instanceof HeldIterator, wrapped === result]).toEqual([isHeld, !isHeld]);
});

test("a reference resolver's async iterable holds no lock", () => {
  expect(wrapIfStream(iterable, undefined)).toBe(iterable);
});
