import { afterEach, expect, test } from '@jest/globals';
import type { LockClientOptions } from 'nestjs-redis-lock';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { LockFixture } from '../../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../../support/servers/redis.js';
import { reasonsOf, said } from './reasons.js';

/** A server that speaks first. */
function greets(greeting: string): () => Server {
  return () =>
    createServer((socket) =>
      socket
        .on('error', () => {})
        .resume()
        .write(greeting, 'latin1'),
    );
}

const OTHERS: [name: string, start: () => Server, speaks: string][] = [
  ['a web server', () => createHttpServer((_, response) => response.end()), ': it speaks HTTP;'],
  ['SSH', greets('SSH-2.0-OpenSSH_9.6\r\n'), ': it speaks SSH;'],
  ['a mail server', greets('220 mail.example ESMTP\r\n'), ': it speaks SMTP or FTP;'],
  // ioredis 6 keeps too little of the greeting to recognize it.
  [
    'MySQL',
    greets('\x4a\0\0\0\x0a8.0.36\0'),
    process.env['TEST_IOREDIS'] === '5' ? ': it speaks the MySQL protocol;' : ';',
  ],
  ['something else', greets('hello\r\n'), ';'],
];

describeWithRedisServer('If the server is not Redis, the error', () => {
  const fixture = LockFixture.use();
  const servers: Server[] = [];

  afterEach(() => {
    for (const server of servers.splice(0)) server.close();
  });

  async function listening(server: Server): Promise<string> {
    servers.push(server.listen(0, '127.0.0.1'));
    await once(server, 'listening');
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  /** The reasons over a URL, and over the same one as a node of a Cluster. */
  async function reasonsAt(url: string): Promise<unknown[]> {
    const connections: LockClientOptions['connection'][] = [url, { cluster: [url] }];
    return Promise.all(connections.map(async (connection) => reasonsOf(fixture, connection)));
  }

  test.each(OTHERS)('names the protocol and what to check: %s', async (_, start, speaks) => {
    const address = await listening(start());
    const plain = said(new RegExp(`the server is not Redis${speaks} check host and port`));
    expect(await reasonsAt(`redis://${address}`)).toEqual([plain, plain]);
    const withTls = said(/the server does not speak TLS; check host and port, or try redis:/);
    expect(await reasonsAt(`rediss://${address}`)).toEqual([withTls, withTls]);
  });

  test("reports any other TLS failure, without OpenSSL's source line", async () => {
    // It has no certificate.
    const address = await listening(createTlsServer());
    const why = said(/: TLS failed: [\w /]+$/, /\(TLS failed: [\w /]+\)/);
    expect(await reasonsAt(`rediss://${address}`)).toEqual([why, why]);
  });
});
