import type { ClientSettings } from '../engine/model/settings.js';
import type { RedisCredentialsProvider } from '../store/redis/ioredis/credentials.js';
import { toCloneableSource } from '../store/redis/ioredis/cloneable-source.js';
import type { RedisConnectionSource } from '../store/redis/ioredis/open-connection.js';
import type { ClientSource } from './messages.js';

interface Servers {
  readonly connection: RedisConnectionSource | undefined;
  readonly nodes: RedisConnectionSource[] | undefined;
  readonly credentials: RedisCredentialsProvider | undefined;
}

/** What another thread needs to renew the locks of this client. Undefined if it can't reach them. */
export function toClientSource(
  { connection, nodes, credentials }: Servers,
  settings: ClientSettings,
): ClientSource | undefined {
  if (!connection && !nodes) return undefined;
  const { prefix, commandTimeoutMs, nodeTimeoutMs, fencing, maxBlockedMs } = settings;
  const source = { connection: connection && toCloneableSource(connection), nodes: nodes?.map(toCloneableSource) };
  return {
    ...source,
    hasCredentials: credentials !== undefined,
    prefix,
    commandTimeoutMs,
    nodeTimeoutMs,
    fencing,
    maxBlockedMs,
  };
}
