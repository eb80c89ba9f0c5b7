import tls from 'node:tls';
import { afterEach, expect, jest, test } from '@jest/globals';
import { resolveClientSettings } from '../client/options/lock-settings.js';
import { toClientSource } from './client-source.js';
import { trust } from './trusted-certificates.js';

/** Makes this thread list these certificates. Returns the mock that would replace them. */
function trusting(certificates: string[]) {
  jest.spyOn(tls, 'getCACertificates').mockReturnValue(certificates);
  return jest.spyOn(tls, 'setDefaultCACertificates').mockReturnValue();
}

afterEach(() => void jest.restoreAllMocks());

test.each([
  [true, { connection: 'rediss://cache' }],
  [true, { connection: { host: 'cache', tls: {} } }],
  [true, { connection: { cluster: ['rediss://cache'] } }],
  [true, { connection: { cluster: ['cache:6379'], options: { redisOptions: { tls: {} } } } }],
  [true, { nodes: ['redis://one', 'rediss://two', 'redis://three'] }],
  [false, { connection: { cluster: ['redis://cache'] } }],
])("the thread gets the owner's certificates: %s for %j", (isSent, servers) => {
  trusting(['system']);
  const all = { connection: undefined, nodes: undefined, credentials: undefined, ...servers };
  expect(toClientSource(all, resolveClientSettings({}, 'test')).certificates).toEqual(isSent ? ['system'] : undefined);
});

test('the thread replaces its certificates only if they differ', () => {
  const set = trusting(['bundled']);
  for (const certificates of [undefined, ['bundled'], ['bundled', 'system']]) trust(certificates);
  expect(set.mock.calls).toEqual([[['bundled', 'system']]]);
});
