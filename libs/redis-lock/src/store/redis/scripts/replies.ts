import type {
  AcquiredReply,
  DescribedHolder,
  DescribedWaiter,
  HeldReply,
  QueuePlace,
  RenewReply,
} from '../../lock-store.js';
import {
  BEFORE_NUMBER,
  BEFORE_PERMITS,
  BEFORE_TOKEN,
  HANDED_OFF,
  COOLDOWN_FIELD,
  COOLDOWN_HOLDER,
  UNSEEN,
  HANDED_OFF_HOLDER,
  timeOfToken,
} from '../../layout.js';

/** The raw reply if the member owns the lock. */
export type RawAcquired = [status: 'acquired', token: string, remainingMs: number, granted?: 1];

/**
 * The raw reply if another member owns the lock. The last three are for a queued member; `listeners` is -1 if unknown.
 */
export type RawHeld = [
  status: 'held',
  field: string,
  remainingMs: number,
  queued: number,
  arrival?: string,
  rejoined?: 0 | 1,
  listeners?: number,
];

/** Like {@link RawHeld}, for a lock with shares: one of its holders, and the highest number issued. */
export type RawSharedHeld = [
  status: 'held',
  name: string,
  remainingMs: number,
  queued: number,
  highest: string,
  arrival?: string,
  rejoined?: 0 | 1,
  listeners?: number,
];

export type RawLate = [status: 'late', serverTimeUs: string];

/** The command arrived after its deadline, and did nothing. */
export interface LateReply {
  readonly status: 'late';
  readonly serverTimeUs: number;
}

/** A bare token means that the member has the lease that it asked for. */
export function parseAcquire(raw: string | RawAcquired | RawLate, leaseMs: number): AcquiredReply | LateReply {
  if (typeof raw === 'string') return { status: 'acquired', token: Number(raw), remainingMs: leaseMs };
  return raw[0] === 'late' ? { status: 'late', serverTimeUs: Number(raw[1]) } : parseAcquired(raw);
}

export function parseAcquired([status, token, remainingMs, granted]: RawAcquired): AcquiredReply {
  return { status, token: Number(token), remainingMs, ...(granted ? { granted: true } : {}) };
}

/** @param remainingMs the remaining lease, or -1 if the member no longer owns the lock. */
export function parseRenew(remainingMs: number): RenewReply {
  return remainingMs < 0 ? { status: 'gone' } : { status: 'renewed', remainingMs };
}

export function parseSharedHeld([status, name, remainingMs, queued, highest, ...place]: RawSharedHeld): HeldReply {
  const end = name.lastIndexOf(BEFORE_PERMITS);
  const field = end < 0 ? name : name.slice(0, end);
  return { ...parseHeld([status, field, remainingMs, queued, ...place]), token: Number(highest) };
}

/** Parses the holder of the lock, and the caller's place in the queue. */
export function parseHeld([, field, remainingMs, queued, arrival, rejoined, listeners = -1]: RawHeld): HeldReply {
  const held = { status: 'held', remainingMs, queued } as const;
  const place: QueuePlace | undefined =
    arrival === undefined
      ? undefined
      : {
          arrival: Number(arrival),
          rejoined: rejoined === 1,
          listening: listeners < 0 ? undefined : listeners > 0,
        };
  return { ...held, ...parseHolderField(field), ...(place ? { place } : {}) };
}

const HOLD = new RegExp(`^(.+)${BEFORE_TOKEN}(\\d{1,16})$`, 's');

function parseHolderField(field: string): Pick<HeldReply, 'holder' | 'token' | 'lastToken' | 'heldSince'> {
  const [, member, digits] = HOLD.exec(field) ?? [];
  if (field === COOLDOWN_FIELD || field.startsWith(COOLDOWN_FIELD + BEFORE_NUMBER))
    return { holder: COOLDOWN_HOLDER, token: 0, heldSince: undefined, ...(digits && { lastToken: Number(digits) }) };
  // A lock with shares that has no holders now, but has another member first in its queue.
  if (!member) return { holder: field, token: 0, heldSince: undefined };
  const token = Number(digits);
  return { holder: member === HANDED_OFF ? HANDED_OFF_HOLDER : member, token, heldSince: timeOfToken(token) };
}

/** A holder, as the scripts return it. The permits are missing for a plain lock. */
export type RawHolder = [member: string, token: string, remainingMs: number, isConfirmed: 0 | 1, permits?: number];

/** A waiting member with its mark, its arrival number, and `<permits> <limit>` if it waits for a share. */
export type RawWaiter = [member: string, arrival: string, wants: string];

export function parseHolder([member, token, remainingMs, isConfirmed, permits]: RawHolder): DescribedHolder {
  return { member, token: Number(token), remainingMs, confirmed: isConfirmed === 1, permits };
}

/** Leaves `listening` undefined: scripts can't tell, because a Cluster node knows only its own subscribers. */
export function parseWaiter([name, arrival, wants]: RawWaiter): DescribedWaiter {
  const [, permits, limit] = /^(\d+) (\d+)$/.exec(wants) ?? [];
  return {
    member: name.endsWith(UNSEEN) ? name.slice(0, -UNSEEN.length) : name,
    since: Math.floor(Number(arrival) / 1000),
    share: permits === undefined ? undefined : { permits: Number(permits), limit: Number(limit) },
    listening: undefined,
  };
}

/** The raw reply of a forced release. The removed holders come last. */
export type RawForce = [hadNoHolder: 0 | 1, wasQueued: 0 | 1, limit: string, ...holders: RawHolder[]];

/** What a forced release has removed on one server. */
export interface ForceOutcome {
  readonly released: readonly DescribedHolder[];
  /** Whether a waiting member was removed from the queue. */
  readonly wasQueued: boolean;
  readonly limit: number | undefined;
  readonly reopened: boolean;
}

export function parseForce([hadNoHolder, wasQueued, limit, ...holders]: RawForce): ForceOutcome {
  return {
    released: holders.map(parseHolder),
    wasQueued: wasQueued === 1,
    limit: limit === '' ? undefined : Number(limit),
    reopened: hadNoHolder === 1,
  };
}
