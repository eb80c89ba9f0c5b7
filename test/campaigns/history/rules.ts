import type { Patch } from './patched-copy.js';

/** A rule of the library, and how to take it out of a copy. */
export interface Rule {
  readonly rule: string;
  readonly patch: Patch;
}

/** Rules of one Redis without which two callers hold a lock at a time, or tokens don't grow. */
export const RULES = {
  onlyOwnersRelease: {
    rule: 'a release ends only the hold of its owner',
    patch: {
      find: "if owner ~= member or (ARGV[2] ~= '' and ARGV[2] ~= token) then if not field",
      put: 'if not field then if not field',
    },
  },
  onlyOwnersReleaseAlone: {
    rule: 'a release ends only the hold of its owner, even without waiters',
    patch: {
      find: 'return fields[1] == hold and not fields[2]',
      put: 'return fields[1] and not fields[2]',
    },
  },
  leaseEnds: {
    rule: 'a hold ends with its lease, by the clock of the holder',
    patch: {
      find: 'this.leaseMs - driftOf(this.leaseMs) - elapsedUntil(at, this.from)',
      put: 'this.leaseMs - driftOf(this.leaseMs)',
    },
  },
  leaseCountsFromBefore: {
    rule: 'a lease counts from before its command was sent',
    patch: {
      find: 'Lease.ofReply(key, this.member.name, this.sentAt, reply, at, share)',
      put: 'Lease.ofReply(key, this.member.name, at, reply, at, share)',
    },
  },
  freshMembers: {
    rule: 'every acquisition has a fresh member',
    patch: {
      find: 'memberPrefix}${++this.members}`',
      put: 'memberPrefix}1`',
    },
  },
  grantGivesNoTime: {
    rule: 'work starts only once its grant is confirmed',
    patch: { find: '{ token, remainingMs: 0 }', put: '{ token, remainingMs: 60_000 }' },
  },
  answerBehindGrant: {
    rule: 'a reply that arrives after a grant does not release it',
    patch: {
      find: "this.state = 'confirming'; this.lease = lease;",
      put: "this.state = 'confirming';",
    },
  },
  confirmedGrant: {
    rule: 'the first renewal confirms a grant',
    patch: {
      find: "redis.call('HDEL', lock, '${UNTIL_FIELD}')",
      put: '',
    },
  },
  reservedTokens: {
    rule: 'a token is even only if the tokens of hand-overs are reserved with it',
    patch: {
      find: '(number % 2 == 1) ~= isRationed',
      put: 'number % 2 == 1',
    },
  },
} satisfies Record<string, Rule>;
