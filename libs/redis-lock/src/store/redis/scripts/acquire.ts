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
 * Makes a member the owner of a free lock, or queues it. The owner itself gets its token again. If others are queued
 * for a free lock, it goes to the first of them that listens. A hash with other fields, or no expiry, isn't a lock.
 *
 * ARGV  1 member, 2 lease in ms, 3 latest server time in µs at which the script may run,
 *       and for a member that queues 4 its arrival number, or '0' for a new one, 5 '!' if the store can't see its
 *       inbox, else ''
 * Answer: the token, if the member has just got the whole lease; 'acquired', its token, what is left of the lease in ms,
 *         and 1 for a grant that isn't confirmed yet, if it had the lock; 'held', the holder's field, how long it lasts
 *         in ms, how many wait, and for a queued member its arrival number, 1 if it had lost its place, and how many
 *         listen to its inbox (-1: unknown); or 'late' and the server's time in µs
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
local field, left, unconfirmed = current()
local owner, ownToken = split(field)
if field and (left < 0 or not (owner or field == '${COOLDOWN_FIELD}')) then error('${FOREIGN} KEYS[lock]') end
if owner == member then return {'acquired', ownToken, left, unconfirmed and 1 or nil} end
local place, rejoined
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
return answer(member, place, rejoined, field, left)
`,
  (reply, [, leaseMs]) => {
    if (typeof reply === 'string') return { status: 'acquired', token: Number(reply), remainingMs: leaseMs };
    return reply[0] === 'held' ? parseHeld(reply) : parseAcquire(reply);
  },
);
