/** The oldest version in which the scripts' `SET … GET` works. */
const MIN_VERSION = { major: 6, minor: 2 };

/** The Redis version in INFO, if it's older than the scripts need. */
export function findOutdatedVersion(info: string): string | undefined {
  const [, version, major, minor] = /^redis_version:((\d+)\.(\d+)\S*)/m.exec(info) ?? [];
  if (version === undefined) return undefined;
  if (Number(major) > MIN_VERSION.major || (Number(major) === MIN_VERSION.major && Number(minor) >= MIN_VERSION.minor))
    return undefined;
  return version;
}

/** Whether `min-replicas-to-write` is set, according to INFO, on a Redis that doesn't apply it to scripts. */
export function ignoresMinReplicas(info: string): boolean {
  return /^redis_version:6\.2\.[0-6]\b/m.test(info) && /^min_slaves_good_slaves:/m.test(info);
}

/** The cache goes first, because it would fill a Redis that evicts nothing, and then all writes fail. */
export const EVICTION_REMEDY =
  'Move any cache to another server and delete its keys here. Then set maxmemory-policy noeviction, on replicas too. ' +
  'If your service does not allow that, keep memory from filling up.';

/** How a server evicts keys, including locks, when its memory is full, according to INFO. Undefined if it doesn't. */
export function parseEvictionPolicy(info: string): string | undefined {
  const policy = /maxmemory_policy:(\S+)/.exec(info)?.[1];
  return policy === 'noeviction' || /maxmemory:0\b/.test(info) ? undefined : policy;
}

/** A replica acknowledges once a second. After this many seconds without that, it's stuck. */
const STUCK_S = 3;

/** The number of a master's replicas. */
export interface ReplicaCount {
  readonly connected: number;
  /** The replicas that would acknowledge a lock: not stuck, and not in their first synchronization. */
  readonly working: number;
}

/** Counts the replicas in INFO. Returns undefined if INFO leaves them out. */
export function parseReplicas(info: string): ReplicaCount | undefined {
  const connected = Number(/connected_slaves:(\d+)/.exec(info)?.[1]);
  if (Number.isNaN(connected)) return undefined;
  const idle = [...info.matchAll(/^slave\d+:.*state=(\w+).*lag=(\d+)/gm)].filter(
    ([, state, lag]) => state !== 'online' || Number(lag) >= STUCK_S,
  );
  return { connected, working: connected - idle.length };
}
