import { DEFAULTS } from '../../client/options/option-table.js';

/** A flag in commander's syntax, with its help text. */
export type Flag = readonly [flags: string, what: string];

/** The address and credentials of Redis. Every command that connects has these flags. */
export const CONNECTION_FLAGS: readonly Flag[] = [
  ['--url <url>', 'a single server: redis://…, rediss://… or a socket path (default: $REDIS_URL)'],
  ['--sentinel <host:port,…>', 'the Sentinel addresses'],
  ['--master-name <name>', 'the master name configured in Sentinel'],
  ['--cluster <host:port,…>', 'the Cluster seed nodes'],
  ['--node <url,…>', 'all Redlock servers'],
  ['--user <name>', 'the ACL user; its password comes from $REDIS_PASSWORD, or from the URL'],
  ['--db <number>', 'the database'],
  ['--tls', 'use TLS, as rediss:// does'],
  ['--tls-ca <file>', 'the certificate authority to trust, as PEM'],
  ['--tls-cert <file>', 'your certificate, as PEM'],
  ['--tls-key <file>', 'the key of your certificate, as PEM'],
  ['--prefix <text>', `the "prefix" of your locks (default: ${DEFAULTS.prefix})`],
  ['--timeout <duration>', 'how long to wait for a reply from Redis (default: 5s)'],
];

/** The flags that control a command's output. */
export const OUTPUT_FLAGS: readonly Flag[] = [
  ['--json', 'print JSON'],
  ['--no-color', 'disable colours, like $NO_COLOR'],
];

/** The values of the connection flags, by their names in camel case. */
export interface ConnectionFlags {
  readonly url?: string;
  readonly sentinel?: string;
  readonly masterName?: string;
  readonly cluster?: string;
  readonly node?: string;
  readonly user?: string;
  readonly db?: string;
  readonly tls?: boolean;
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly prefix?: string;
  readonly timeout?: string;
}
