import type { RenewReply } from '../../lock-store.js';
import { RENEW } from './fragments/renewal.js';
import { parseRenew } from './replies.js';
import { defineScript, lua } from './script.js';

/**
 * Extends a lease that the owner still has. It never shortens or revives one. The first renewal confirms a grant. A
 * grant lasts until it becomes void and no longer, and confirming it doesn't shorten that time either. In a joined
 * lock, it extends the lease of this owner. It uses only the lock key, so it works while a Cluster slot is moving.
 *
 * ARGV  1 owner (`<member>/<token>`), 2 lease in ms, 3 anything, to write the lease even if it doesn't change, so that
 *       replicas can be waited for
 * Answer: the lease now in ms, or -1 if the owner is gone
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
 * The same for many locks of one server, whose keys follow each other. Not in a Cluster, where they are in many slots.
 * Published for other clients: this one sends its renewals through `batch`.
 *
 * ARGV  for each lock its owner and its lease in ms
 * Answer: one for each lock, as above; -2 if that failed, so that it has to be renewed by itself to find out why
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
