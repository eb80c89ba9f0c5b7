import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { describe, expect, test } from '@jest/globals';
import { hasPassword, isFromThisMachine } from '../../apps/flash-sale/src/admin/admin-access.js';

const request = (headers: IncomingHttpHeaders, remoteAddress = '127.0.0.1'): IncomingMessage =>
  ({ headers, socket: { remoteAddress } }) as unknown as IncomingMessage;

describe('The check of the admin password', () => {
  const basic = (credentials: string): IncomingMessage =>
    request({ authorization: `Basic ${Buffer.from(credentials).toString('base64')}` });

  test('accepts a password with non-ASCII characters', () => {
    expect(hasPassword(basic('admin:a:ß密'), 'a:ß密')).toBe(true);
  });

  test.each(['admin:', 'admin:secre', 'admin:secrets', 'root:secret', 'secret'])('rejects %j', (credentials) => {
    expect(hasPassword(basic(credentials), 'secret')).toBe(false);
  });

  test('rejects a request without credentials', () => {
    expect(hasPassword(request({}), 'secret')).toBe(false);
  });
});

describe('The check for a local request', () => {
  test.each([
    ['localhost:3000', '127.0.0.1'],
    ['127.0.0.1:3000', '::ffff:127.0.0.1'],
    ['[::1]:3000', '::1'],
    ['localhost', '127.0.0.1'],
  ])('accepts a request for %s from %s', (host, address) => {
    expect(isFromThisMachine(request({ host }, address))).toBe(true);
  });

  test.each([
    ['comes from another machine', { host: 'localhost:3000' }, '192.168.0.7'],
    ['comes from another machine over IPv6', { host: 'localhost:3000' }, '::ffff:10.127.0.1'],
    ['is for a foreign name that resolves to this machine', { host: 'evil.example:3000' }, '127.0.0.1'],
    ['is for a name that starts with localhost', { host: 'localhost.evil.example' }, '127.0.0.1'],
    ['has no host', {}, '127.0.0.1'],
    ['has an X-Forwarded-For header', { host: 'localhost:3000', 'x-forwarded-for': '203.0.113.7' }, '127.0.0.1'],
    ['has a Forwarded header', { host: 'localhost:3000', forwarded: 'for=203.0.113.7' }, '127.0.0.1'],
  ])('rejects a request that %s', (_, headers, address) => {
    expect(isFromThisMachine(request(headers, address))).toBe(false);
  });
});
