import { expect, test } from '@jest/globals';
import { headersIn } from './response-head.js';

const LINKS = ['<a>', '<b>'];

test.each([
  ['an object', [201, { 'X-Id': 7, Link: LINKS }]],
  ['an object after a status message', [201, 'Created', { 'X-Id': 7, Link: LINKS }]],
  ['a flat list', [201, ['X-Id', 7, 'Link', LINKS]]],
  ['a flat list that repeats a name', [201, ['Link', '<a>', 'X-Id', 7, 'link', '<b>']]],
  ['a list of pairs', [201, Object.entries({ 'X-Id': 7, Link: LINKS })]],
])('finds the headers of writeHead in %s, with all values of a repeated one', (_, args) => {
  expect(headersIn(args)).toEqual({ 'x-id': 7, link: LINKS });
});

test.each([[[201]], [[201, 'Created']], [[201, null]]])('finds no headers in %j', (args) => {
  expect(headersIn(args)).toEqual({});
});
