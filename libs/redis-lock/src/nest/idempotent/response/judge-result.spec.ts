import { expect, test } from '@jest/globals';
import { judgeResult } from './judge-result.js';

const PLAIN = {
  body: { id: 1 } as unknown,
  status: 201,
  headersSent: false,
  writableEnded: false,
  isUnsubscribed: false,
  sentStatus: undefined as number | undefined,
  isForeign: false,
  errorStatus: undefined as number | undefined,
  isStatusUnsure: false,
  hasLostBody: false,
  lateHeaders: {},
};

function judge(changes: Partial<typeof PLAIN>) {
  const all = { ...PLAIN, ...changes };
  const before = { status: 201, headers: { link: 'a' } };
  const now = { status: all.status, headers: { link: 'a', 'x-id': '1' } };
  return judgeResult({ ...all, before, now, raw: all, recorder: all, shield: all });
}

const sent = (status: number) => ({ status, sentStatus: status, headersSent: true, writableEnded: true });
const middleware = (status: number) => ({ ...sent(status), isForeign: true });
const TIMEOUT = { ...middleware(504), isUnsubscribed: true };
const OWN_TIMEOUT = { ...TIMEOUT, isForeign: false, isStatusUnsure: true };
const LOST_BODY = { ...TIMEOUT, hasLostBody: true, body: undefined };
const LOCATION = { lateHeaders: { location: '/1' } };

test.each<[string, Partial<typeof PLAIN>, result: string, status: number, isUnsent: boolean]>([
  ['plain data', {}, 'complete', 201, false],
  ['an error status', { status: 402 }, 'failed', 402, false],
  ['an error Response', { body: new Response(null, { status: 402 }) }, 'failed', 201, false],
  ['one of another class', { body: { [Symbol.toStringTag]: 'Response', status: 503 } }, 'failed', 201, false],
  ['its own response', sent(200), 'incomplete', 200, false],
  ['its own 504', sent(504), 'failed', 504, false],
  ['a cancellation', { isUnsubscribed: true }, 'complete', 201, true],
  ["an interceptor's timeout", TIMEOUT, 'complete', 201, true],
  ["an interceptor's timeout that isn't sent yet", { isUnsubscribed: true, status: 408 }, 'complete', 201, true],
  ["an interceptor's 429", { ...TIMEOUT, ...sent(429) }, 'complete', 201, true],
  ["middleware's 408", middleware(408), 'complete', 201, true],
  ["middleware's 503 that is still open", { ...middleware(503), writableEnded: false }, 'complete', 201, false],
  ["middleware's 429", middleware(429), 'failed', 429, false],
  ['two timeouts', { ...TIMEOUT, status: 408 }, 'complete', 201, true],
  ['an error status before a timeout', { ...TIMEOUT, errorStatus: 504 }, 'failed', 504, true],
  ['a late status', { ...TIMEOUT, status: 202 }, 'complete', 202, true],
  ['a timeout that throws in its context', OWN_TIMEOUT, 'complete', 201, true],
  ['a timeout that sets a status in its context', { ...OWN_TIMEOUT, errorStatus: 504 }, 'incomplete', 201, true],
  ['another error status before such a timeout', { ...OWN_TIMEOUT, errorStatus: 402 }, 'failed', 402, true],
  ['a lost body', LOST_BODY, 'incomplete', 201, true],
  ['a lost body and a result', { ...LOST_BODY, body: 'a' }, 'complete', 201, true],
  ['a lost body and a location', { ...LOST_BODY, ...LOCATION }, 'incomplete', 201, true],
  ['a late 204', { ...LOST_BODY, status: 204 }, 'complete', 204, true],
  ['a late redirect', { ...LOST_BODY, ...LOCATION, status: 302 }, 'complete', 302, true],
  ['a late redirect without a location', { ...LOST_BODY, status: 302 }, 'incomplete', 302, true],
])('A handler with %s', (_, changes, result, status, isUnsent) => {
  expect(judge(changes)).toMatchObject({ result, status, isUnsent });
});

test("A handler's headers are those that it has added, or after a timeout its late ones", () => {
  expect([judge({}).headers, judge({ ...TIMEOUT, ...LOCATION }).headers]).toEqual([
    { 'x-id': '1' },
    { location: '/1' },
  ]);
});
