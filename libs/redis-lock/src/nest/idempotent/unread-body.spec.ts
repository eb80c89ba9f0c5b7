import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { expect, jest, test } from '@jest/globals';
import { UnreadBody } from './unread-body.js';

test('the digest of a multipart body depends on neither its boundary nor its chunks', async () => {
  const digests = new Set<unknown>();
  for (const boundary of ['b', '----long boundary']) {
    const body = `--${boundary}\r\n\r\n---one\r\n--${boundary}\r\n\r\ntwo\r\n--${boundary}--`;
    const headers = { 'content-type': `multipart/form-data; boundary="${boundary}"` };
    for (let size = 1; size <= body.length; size++) {
      const chunks = Readable.from(body.match(new RegExp(`.{1,${size}}`, 'gsu')) ?? []);
      digests.add(
        await new UnreadBody(Object.assign(chunks, { headers }) as IncomingMessage, { warn: jest.fn() }).digest(),
      );
    }
  }
  expect([...digests]).toEqual([expect.stringMatching(/^.{43}$/u)]);
});

test('warns if the data of a request no longer passes through emit', async () => {
  const warn = jest.fn();
  const request = Object.assign(Readable.from(['ab']), { headers: {} }) as IncomingMessage;
  const body = new UnreadBody(request, { warn });
  Reflect.deleteProperty(request, 'emit');
  expect(await body.digest()).toBeUndefined();
  expect(warn.mock.calls).toEqual([['DEPENDENCY_CHANGED', expect.stringContaining('IncomingMessage.emit')]]);
});
