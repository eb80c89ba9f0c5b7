import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { PassThrough, Readable, Writable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { UnreadBody } from './unread-body.js';

test('the digest of a multipart body depends on neither its boundary nor its chunks', async () => {
  const digests = new Set<unknown>();
  for (const boundary of ['b', '----long boundary']) {
    const body = `--${boundary}\r\n\r\n---one\r\n--${boundary}\r\n\r\ntwo\r\n--${boundary}--`;
    const headers = { 'content-type': `multipart/form-data; boundary="${boundary}"` };
    for (let size = 1; size <= body.length; size++) {
      const chunks = Readable.from(body.match(new RegExp(`.{1,${size}}`, 'gsu')) ?? []);
      digests.add(await new UnreadBody(Object.assign(chunks, { headers }) as IncomingMessage).digest());
    }
  }
  expect([...digests]).toEqual([expect.stringMatching(/^.{43}$/u)]);
});

test('there is no digest if the data of a request bypasses emit', async () => {
  const request = Object.assign(Readable.from(['ab']), { headers: {} }) as IncomingMessage;
  const body = new UnreadBody(request);
  Reflect.deleteProperty(request, 'emit');
  expect(await body.digest()).toBeUndefined();
});

describe('a body that a failed attempt still pipes', () => {
  beforeEach(() => void jest.useFakeTimers({ doNotFake: ['nextTick'] }));
  afterEach(() => void jest.useRealTimers());

  /** The client sends a chunk every `sendMs`, and the stale reader needs `readMs` for each. */
  async function upload(sendMs: number, readMs: number, hasStaleReader = true) {
    const request = Object.assign(new PassThrough({ objectMode: true }), { headers: {} });
    const body = new UnreadBody(request as unknown as IncomingMessage);
    request.pipe(new Writable({ highWaterMark: 1, write: (_chunk, _encoding, done) => void setTimeout(done, readMs) }));
    for (const n of [1, 2, 3, 4]) setTimeout(() => (n < 4 ? request.write('ab') : request.end('c')), n * sendMs);
    const start = Date.now();
    const outcome = body.digest(hasStaleReader).then((digest) => ({ digest, ms: Date.now() - start }));
    await jest.runAllTimersAsync();
    return outcome;
  }

  test.each([1, 10_000])('has no digest 2 s after its reader stalls at %d ms', async (sendMs) => {
    expect(await upload(sendMs, 3_600_000)).toEqual({ digest: undefined, ms: sendMs + 2_000 });
  });

  test.each([
    ['the client is slow', 10_000, 1, true],
    ['the reader is slow', 1, 1_500, true],
    ['a live reader pauses it', 1, 10_000, false],
  ])('has its digest if %s', async (_, sendMs, readMs, hasStaleReader) => {
    const digest = createHash('sha256').update('abababc').digest('base64url');
    expect(await upload(sendMs, readMs, hasStaleReader)).toMatchObject({ digest });
  });
});
