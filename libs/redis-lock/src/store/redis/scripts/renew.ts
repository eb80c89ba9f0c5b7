import type { RenewReply } from '../../lock-store.js';
import { RENEW } from './fragments/renewal.js';
import { parseRenew } from './replies.js';
import { defineScript, lua } from './script.js';

/**
 * Extends a lease that the owner still holds. It never shortens or revives a lease. The first renewal confirms a grant.
 * An unconfirmed grant lasts only until its deadline, and confirming it never leaves less time than that. In a joined
 * lock, the script extends only this owner's lease. It uses only the lock key, so it works while a Cluster slot is
 * moving.
 *
 * ARGV[1]  the owner (`<member>/<token>`)
 * ARGV[2]  the lease, in ms
 * ARGV[3]  optional: any value, to write the lease even if it doesn't change, so that WAIT has a write to wait for
 *
 * Reply: the resulting lease in ms, or -1 if the owner is gone
 */
export const renewScript = defineScript<readonly [owner: string, leaseMs: number, write?: 'write'], number, RenewReply>(
  'renew',
  ['lock'],
  lua`${RENEW}
return renew(KEYS[lock], ARGV[1], ARGV[2], ARGV[3])
`,
  parseRenew,
  { status: 'gone' },
);

/**
 * Like `renew`, for many locks of one server, with one key for each. It doesn't work in a Cluster, where the locks are
 * in different slots. It's published for other clients: this one sends its renewals through `batch`.
 *
 * ARGV  for each lock, its owner and its lease in ms
 * Reply: for each lock, the reply of `renew`; or -2 if it failed, in which case renewing it alone gives the reason
 */
export const renewAllScript = defineScript<
  readonly [owner: string, leaseMs: number, ...more: (string | number)[]],
  readonly number[],
  (RenewReply | undefined)[]
>(
  'renew-all',
  ['lock'],
  lua`${RENEW}
local answers = {}
for i, lock in ipairs(KEYS) do
  local ok, lease = pcall(renew, lock, ARGV[2 * i - 1], ARGV[2 * i])
  answers[i] = ok and lease or -2
end
return answers
`,
  (replies) => replies.map((lease) => (lease === -2 ? undefined : parseRenew(lease))),
);
