import type { Cluster, Redis } from 'ioredis';
import { warnOfChangedDependency } from '../../../shared/changed-dependency.js';
import type { Notices } from '../../../shared/warnings.js';
import { isSentinelConnectorCompatible } from './sentinel-connector.js';

/** A member that ioredis doesn't document, and how to check that it still exists. */
interface PrivateMember<Client> {
  readonly member: string;
  readonly consequence: string;
  readonly isPresent: (client: Client) => boolean;
}

const NO_LOGIN = 'a password from "credentials" or a changed one is not used';

/** ioredis sets these in its constructor. */
const SET_BY_CONSTRUCTOR: readonly PrivateMember<Redis>[] = [
  {
    member: 'Redis.connector',
    consequence: NO_LOGIN,
    isPresent: (redis) => has(Reflect.get(redis, 'connector'), { connect: 'function', disconnect: 'function' }),
  },
  {
    member: 'SentinelConnector',
    consequence: 'a Sentinel that hangs can keep the master from being found',
    isPresent: isSentinelConnectorCompatible,
  },
];

const SET_ON_CONNECT: readonly PrivateMember<Redis>[] = [
  {
    member: 'Redis.stream',
    consequence: 'a dead connection is not replaced',
    isPresent: ({ stream }) => has(stream, { bytesRead: 'number', destroy: 'function', cork: 'function' }),
  },
  {
    member: 'Redis.condition',
    consequence: `${NO_LOGIN}, and idle subscriptions are not checked`,
    isPresent: ({ condition }) => ['auth', 'subscriber'].every((name) => name in Object(condition)),
  },
  {
    member: 'Redis.commandQueue',
    consequence: 'a long wait for replicas can be taken for a dead connection',
    isPresent: ({ commandQueue }) => has(commandQueue, { peekFront: 'function' }),
  },
];

const CLUSTER_MEMBERS: readonly PrivateMember<Cluster>[] = [
  {
    member: 'Cluster.startupNodes',
    consequence: "TLS and the password in the URLs of your own Cluster client don't apply to its other nodes",
    isPresent: (cluster) => Array.isArray(Reflect.get(cluster, 'startupNodes')),
  },
  {
    member: 'Cluster.refreshSlotsCache',
    consequence: 'locks fail in a Cluster',
    isPresent: (cluster) => has(cluster, { refreshSlotsCache: 'function' }),
  },
];

/** Warns about each private member that a new connection lacks. */
export function checkPrivateMembers(redis: Redis, warnings: Notices): void {
  // A mock of ioredis has only the members that the library calls.
  if (!has(redis, { pipeline: 'function' })) return;
  check(redis, SET_BY_CONSTRUCTOR, warnings);
  redis.once('connect', () => check(redis, SET_ON_CONNECT, warnings));
  redis.on('error', (error) => {
    if (error.name !== 'ReplyError' || 'command' in error) return;
    warnOfChangedIoredis(warnings, 'ReplyError.command', 'locks are taken in database 0 if Redis refuses yours');
  });
}

/** Like {@link checkPrivateMembers}, for a Cluster. */
export function checkPrivateClusterMembers(cluster: Cluster, warnings: Notices): void {
  check(cluster, CLUSTER_MEMBERS, warnings);
}

/** See {@link warnOfChangedDependency}. */
export function warnOfChangedIoredis(warnings: Notices, member: string, consequence: string): void {
  warnOfChangedDependency(warnings, { dependency: 'ioredis', member, consequence });
}

function check<Client>(client: Client, members: readonly PrivateMember<Client>[], warnings: Notices): void {
  for (const { member, consequence, isPresent } of members)
    if (!isPresent(client)) warnOfChangedIoredis(warnings, member, consequence);
}

function has(owner: unknown, types: Readonly<Record<string, string>>): boolean {
  return Object.entries(types).every(([name, type]) => typeof Reflect.get(Object(owner), name) === type);
}
