import type { Duration, LockClient, LockHandle, LockOptions } from 'nestjs-redis-lock';
import { coreOf } from '../../../libs/redis-lock/src/client/core-of.js';

export const KEY = 'order';

export type Work = (lock: LockHandle) => Promise<unknown>;

/** Asks for the key with the options under test, and runs the work under it. */
type Call = (client: LockClient, work: Work, options: LockOptions, other: LockClient) => Promise<unknown>;

/** One way to get a lock. */
export interface Way {
  readonly name: string;
  readonly call: Call;
  /** Who holds the key when the call is made, and with which options, given those under test. */
  readonly behind?: {
    readonly holder: 'another process' | 'this process';
    readonly options?: (own: LockOptions) => LockOptions;
  };
  /** The options with which a caller has the key to itself. */
  readonly exclusive?: LockOptions;
  /** How telemetry names it, if only one lock is acquired. */
  readonly path?: 'immediate' | 'queued' | 'handed_over';
  readonly isNested?: true;
  readonly onRedlock?: true;
}

const ALL_PERMITS = { permits: 2, take: 2 } as const;
const WRITER = { mode: 'write' } as const;
const OTHER_TTLS = ['20m', '300ms'] as const;
const ELSEWHERE = { holder: 'another process' } as const;

/** The same lease, which a local hand-over needs, and the opposite of everything else. */
function contrary({ ttl, renew, onLost }: LockOptions): LockOptions {
  return { ttl, renew, maxHold: '1h', onLost: onLost === 'warn' ? 'throw' : 'warn' };
}

function run(more: LockOptions = {}): Call {
  return async (client, work, options) => client.run(KEY, work, { ...options, ...more });
}

/** The outer call sets the lease and waits. The nested one has the rest, and a lease of its own that doesn't count. */
function nested(outer: Call, more: LockOptions = {}): Call {
  return async (client, work, { minHold, onLost, ...options }, other) => {
    const inner = async () => client.run(KEY, work, { ttl: '1h', minHold, onLost, ...more });
    return outer(client, inner, { ...options, onLost: 'warn' }, other);
  };
}

const join: Call = async (client, work, { ttl, renew, maxHold, onLost }, other) => {
  const first = await other.acquire(KEY, { ttl: '1h' });
  await using lock = await client.join(first.serialize(), { ttl, renew, maxHold });
  await first.release();
  const result = await lock.run(async () => work(lock));
  // `join` has no option `onLost`. A block that goes on after a loss releases the lock itself.
  if (onLost === 'warn') await lock.release();
  return result;
};

/** Another process joins, and leaves before the work starts. */
const serialized: Call = async (client, work, options, other) => {
  const share: Work = async (lock) => {
    await (await other.join(lock.serialize(), { ttl: 100 })).release();
    return work(lock);
  };
  return client.run(KEY, share, options);
};

const coalesced: Call = async (client, work, options) => client.run(KEY, work, { ...options, coalesce: 'running' });

/** The run is another caller's, which has the same lease. */
const sharingARun: Call = async (client, work, options, other) => {
  const { maxHold, minHold } = options;
  coalesced(client, work, { ...contrary(options), maxHold, minHold, wait: '1h' }, other).catch(() => undefined);
  return coalesced(client, work, options, other);
};

const oneOfSeveral: Call = async (client, work, options) => client.run(['another', KEY], work, options);

/** Another reader of the process enters with it, and leaves after it. */
const readerInAGroup: Call = async (client, work, options, other) => {
  const own = run({ mode: 'read' })(client, work, options, other);
  const stay = async () => own.catch(() => undefined);
  client.run(KEY, stay, { ...contrary(options), maxHold: options.maxHold, mode: 'read' }).catch(() => undefined);
  return own;
};

/** The first caller wants this lease, and leaves once Redis has granted it the lock. */
function afterALeaver(ttl: Duration): Call {
  return async (client, work, options, other) => {
    const leave = new AbortController();
    const { store } = coreOf(client).deps;
    const renew = store.renew.bind(store);
    store.renew = (commands) => (leave.abort(), renew(commands));
    client.run(KEY, () => undefined, { ttl, wait: '1h', signal: leave.signal }).catch(() => undefined);
    return run()(client, work, options, other);
  };
}

/** A way on a free key, and the same after a wait for another process. */
function freeAndGranted(name: string, call: Call, more: Partial<Way> = {}): Way[] {
  return [
    { name: `${name}, free`, call, path: 'immediate', ...more },
    { name: `${name}, granted`, call, behind: ELSEWHERE, path: 'queued', ...more },
  ];
}

export const WAYS: readonly Way[] = [
  ...freeAndGranted('a plain lock', run(), { onRedlock: true }),
  ...freeAndGranted('a fair lock', run({ fair: true })),
  {
    name: 'handed over by a holder with other options',
    call: run(),
    behind: { holder: 'this process', options: contrary },
    path: 'handed_over',
    onRedlock: true,
  },
  ...OTHER_TTLS.map((ttl): Way => {
    const behind = { holder: 'this process', options: () => ({ ttl }) } as const;
    return { name: `after a local holder with ttl ${ttl}`, call: run(), behind, onRedlock: true };
  }),
  ...OTHER_TTLS.map((ttl) => ({
    name: `after a caller with ttl ${ttl} has left during its confirmation`,
    call: afterALeaver(ttl),
    behind: ELSEWHERE,
  })),
  ...freeAndGranted('nested', nested(run()), { isNested: true, onRedlock: true }),
  { name: 'nested in a joined lock', call: nested(join), path: 'immediate', isNested: true },
  {
    name: 'nested in a lock that another process has joined',
    call: nested(serialized),
    path: 'immediate',
    isNested: true,
  },
  ...freeAndGranted('coalesced', coalesced, { onRedlock: true }),
  ...freeAndGranted("sharing another caller's run", sharingARun, { onRedlock: true, path: undefined }),
  ...freeAndGranted('one of several keys', oneOfSeveral, { onRedlock: true, path: undefined }),
  ...freeAndGranted('a permit', run({ permits: 2 }), { exclusive: ALL_PERMITS }),
  ...freeAndGranted('a reader', run({ mode: 'read' }), { exclusive: WRITER }),
  ...freeAndGranted('nested in a reader of a group', nested(readerInAGroup, { mode: 'read' }), {
    exclusive: WRITER,
    path: undefined,
    isNested: true,
  }),
  ...freeAndGranted('a writer', run(WRITER), { exclusive: WRITER }),
];
