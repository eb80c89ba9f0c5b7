import type { AcquireReply } from '../../lock-store.js';
import { COOLDOWN_FIELD } from '../../layout.js';
import { CLOCK } from './fragments/clock.js';
import { HELD_REPLY, GRANT } from './fragments/grants.js';
import { CURRENT, OWN } from './fragments/holds.js';
import { FOREIGN } from './fragments/names.js';
import { ENQUEUE, HAS_QUEUE } from './fragments/queue.js';
import { parseAcquire, parseHeld, type RawAcquired, type RawHeld, type RawLate, type LateReply } from './replies.js';
import { defineScript, lua } from './script.js';

/**
 * Makes a member the owner of a free lock, or queues it. An owner that acquires again gets the same token. If a free
 * lock has a queue, it goes to the first waiter whose inbox is open. A hash with other fields, or without an expiry, is
 * foreign data.
 *
 * ARGV[1]  the member
 * ARGV[2]  the lease, in ms
 * ARGV[3]  the deadline, in µs of the server's clock
 * ARGV[4]  only to queue the member: its arrival number, or '0' for a new one
 * ARGV[5]  only to queue the member: '!' if the store can't detect its inbox, else ''
 *
 * Reply: one of
 * - the token, if the member has just acquired the lock with the full lease
 * - 'acquired', the token, the remaining lease in ms, and 1 for an unconfirmed grant, if the member already owned it
 * - 'held', the holder's field, its remaining time in ms, and the number of waiters; for a queued member also its
 *   arrival number, 1 if it had lost its place, and the number of its inbox's subscribers (-1: unknown)
 * - 'late' and the server's time in µs
 */
export const acquireScript = defineScript<
  readonly [member: string, leaseMs: number, notAfterUs: number, arrival?: string, mark?: string],
  string | RawAcquired | RawHeld | RawLate,
  AcquireReply | LateReply
>(
  'acquire',
  ['lock', 'queue', 'fence'],
  lua`${CLOCK}${OWN}
if now > tonumber(ARGV[3]) then return {'late', text(now)} end
local member, lease = ARGV[1], ARGV[2]
if redis.call('EXISTS', KEYS[lock], KEYS[queue]) == 0 then return own(member, lease) end
${CURRENT}${HAS_QUEUE}${ENQUEUE}${GRANT}${HELD_REPLY}
local field, left, unconfirmed = current(member)
local owner, ownToken = split(field)
if field and (left < 0 or not (owner or field == '${COOLDOWN_FIELD}')) then error('${FOREIGN} KEYS[lock]') end
if owner == member then return {'acquired', ownToken, left, unconfirmed and 1 or nil} end
local place, rejoined
-- Fails if the key of the queue has foreign data.
hasQueue()
if ARGV[4] then place, rejoined = enqueue(member, ARGV[5], ARGV[4]) end
if not field then
  local token = grant(member, lease)
  if not token and redis.call('EXISTS', KEYS[lock]) == 0 then
    if place then redis.call('ZREM', KEYS[queue], member .. ARGV[5]) end
    token = own(member, lease)
  end
  if token then return token end
end
return heldReply(member, place, rejoined, field, left)
`,
  (reply, [, leaseMs]) =>
    typeof reply !== 'string' && reply[0] === 'held' ? parseHeld(reply) : parseAcquire(reply, leaseMs),
);

export type AcquireArgs = NonNullable<typeof acquireScript.args>;
