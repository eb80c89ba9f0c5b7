import type { ClientSettings } from '../engine/model/settings.js';
import type { RedisCredentialsProvider } from '../store/redis/login/credentials.js';
import { tlsOptionsIn, toCloneableSource, usesTls } from '../store/redis/options/cloneable-source.js';
import { isReplaced } from '../store/redis/ioredis/is-mock.js';
import type { RedisConnectionSource } from '../store/redis/ioredis/open-connection.js';
import type { ClientSource } from './messages.js';
import { trustedCertificates } from './trusted-certificates.js';

interface Servers {
  readonly connection: RedisConnectionSource | undefined;
  readonly nodes: RedisConnectionSource[] | undefined;
  readonly credentials: RedisCredentialsProvider | undefined;
}

/**
 * What another thread needs to renew the locks of this client.
 * @throws if that thread can't reach them.
 */
export function toClientSource({ connection, nodes, credentials }: Servers, settings: ClientSettings): ClientSource {
  if (!connection && !nodes) throw new Error('the thread only supports "connection" and "nodes"');
  // The thread has the real ioredis, and would connect to an address that a test has meant to hide.
  if ([connection ?? nodes].flat().some(isReplaced)) throw new Error('ioredis or its client is a mock');
  const { prefix, commandTimeoutMs, nodeTimeoutMs, fencing, maxBlockedMs } = settings;
  const source = { connection: connection && toCloneableSource(connection), nodes: nodes?.map(toCloneableSource) };
  const all = [source.connection ?? source.nodes].flat();
  return {
    ...source,
    tls: all.flatMap(tlsOptionsIn),
    certificates: all.some(usesTls) ? trustedCertificates() : undefined,
    hasCredentials: credentials !== undefined,
    prefix,
    commandTimeoutMs,
    nodeTimeoutMs,
    fencing,
    maxBlockedMs,
  };
}
