import { expect, test } from '@jest/globals';
import { openSentinel } from './sentinel-client.js';

const common = { name: 'locks', sentinelCommandTimeout: 1, disconnectTimeout: 1, family: 6, connectTimeout: 7 };
const optionsOf = (address: object, options: object): object =>
  openSentinel(address, { ...common, ...options }, { lazyConnect: true }).options;

test("a Sentinel gets the defaults of ioredis, and not the master's login or TLS", () => {
  const options = optionsOf({}, { username: 'app', password: 'secret', tls: {}, db: 3 });
  expect(options).toMatchObject({ host: 'localhost', port: 26_379, family: 6, connectTimeout: 7 });
  expect(options).toMatchObject({ username: null, password: null, tls: undefined, db: 0 });
});

test('a Sentinel gets its own options', () => {
  const [address, tls] = [{ host: 'a', port: 1, family: 4 }, { servername: 'a' }];
  const options = optionsOf(address, { sentinelUsername: 'watcher', sentinelPassword: 'pw', sentinelTLS: tls });
  expect(options).toMatchObject({ ...address, username: 'watcher', password: 'pw', tls });
});
