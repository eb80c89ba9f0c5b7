import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { expect, test } from '@jest/globals';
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
