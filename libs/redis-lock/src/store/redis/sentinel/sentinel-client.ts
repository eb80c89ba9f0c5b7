import { Redis, type RedisOptions } from 'ioredis';
import { hidePassword } from '../login/hide-password.js';
import { ignoreLateErrors } from '../ioredis/late-errors.js';
import { SENTINEL_PORT, type Address } from './sentinel-list.js';

/** The options of a connection through Sentinels, as ioredis passes them to its connector. */
export type SentinelOptions = RedisOptions & {
  name: string;
  sentinelCommandTimeout: number;
  disconnectTimeout: number;
};

/** Opens a client for one Sentinel, which writes nothing to the console. */
export function openSentinel(address: Address, options: SentinelOptions, overrides: RedisOptions): Redis {
  const client = new Redis({
    host: address.host,
    port: address.port || SENTINEL_PORT,
    family: address.family || (options.path ? undefined : options.family),
    username: options.sentinelUsername,
    password: options.sentinelPassword,
    tls: options.sentinelTLS,
    connectTimeout: options.connectTimeout,
    disconnectTimeout: options.disconnectTimeout,
    enableReadyCheck: false,
    disableClientInfo: true,
    protocol: 2,
    ...overrides,
  });
  ignoreLateErrors(client);
  return client.on('error', hidePassword);
}
