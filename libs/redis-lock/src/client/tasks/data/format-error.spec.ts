import { expect, test } from '@jest/globals';
import { formatError } from './format-error.js';

const refused = (address: string): Error => new Error(`connect ECONNREFUSED ${address}`);
const cycle = new Error('one');
cycle.cause = new Error('other', { cause: cycle });
const unreadable = Object.defineProperty({}, 'message', { get: () => JSON.parse('{') as unknown });

test.each<[unknown, string]>([
  [
    new TypeError('fetch failed', { cause: refused('::1:80') }),
    'TypeError: fetch failed; caused by Error: connect ECONNREFUSED ::1:80',
  ],
  [
    new AggregateError([refused('a'), refused('b')]),
    'AggregateError: no message; caused by Error: connect ECONNREFUSED a; caused by Error: connect ECONNREFUSED b',
  ],
  [Object.assign(new Error(), { code: 'EPIPE' }), 'Error: EPIPE'],
  [new Error('\nInvalid call:\r\n\n\nNo \x1b[31mrow\n    at secret.ts'), 'Error: Invalid call: No \\x1b[31mrow'],
  [cycle, 'Error: one; caused by Error: other'],
  [new Error('no', { cause: { status: 503 } }), 'Error: no; caused by { status: 503 }'],
  [new Error('no', { cause: unreadable }), 'Error: no; caused by Error: unreadable'],
  ['text', "'text'"],
  [undefined, 'undefined'],
])('formats an error with its reason (%#)', (error, text) => {
  expect(formatError(error)).toBe(text);
});

test('keeps the heading, the last line and the cause of a long message', () => {
  const text = formatError(new Error(`Invalid call:\n${'😀 code\n'.repeat(1e4)}Not unique`, { cause: refused('a') }));
  expect(text).toMatch(/^Error: Invalid call: .*….* Not unique; caused by Error: connect ECONNREFUSED a$/);
  expect(text.isWellFormed()).toBe(true);
});

test('is bounded, however many causes there are', () => {
  const endless = (): object => Object.defineProperty(new Error('x'.repeat(1e3)), 'cause', { get: endless });
  expect(formatError(endless()).length).toBeLessThanOrEqual(400);
});
