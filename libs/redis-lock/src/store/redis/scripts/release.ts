import type { ReleaseReply } from '../../lock-store.js';
import { BEFORE_TOKEN, HOLDS_FIELD, COOLDOWN_FIELD, COOLDOWN_HOLDER, UNSEEN, UNTIL_FIELD } from '../../layout.js';
import { CLOCK } from './fragments/clock.js';
import { HELD_REPLY, GRANT } from './fragments/grants.js';
import { CURRENT, IS_ALONE, LEAVE, OWN } from './fragments/holds.js';
import { SPLIT } from './fragments/names.js';
import { ENQUEUE, IS_QUEUE } from './fragments/queue.js';
import { parseAcquired, parseHeld, type RawAcquired, type RawHeld } from './replies.js';
import { defineScript, lua } from './script.js';

type RawRelease =
  | 'released'
  | [status: ReleaseReply['status']]
  | [status: ReleaseReply['status'], ...RawAcquired]
  | [status: ReleaseReply['status'], ...RawHeld];

/**
 * Ends a member's hold, or starts its minHold cooldown, and grants the lock to the next waiter. With an empty token,
 * the member *leaves*: it loses any hold and its place in the queue. The script never touches another member's hold,
 * and queues no successor if the lock was lost. A joined lock stays with its other owners. If the queue's key contains
 * foreign data, the data stays and the successor isn't queued: its own acquire then fails with the reason. The member
 * `minHold` stands for a cooldown, and cuts what is left of it to ARGV 3.
 *
 * ARGV[1]  the member
 * ARGV[2]  its token, or '' for any
 * ARGV[3]  minHold, in ms from the acquisition, which was at token / 1000, or earlier if the counter is ahead
 *          of the clock
 * ARGV[4]  only with a successor: its member
 * ARGV[5]  only with a successor: its lease, in ms
 * ARGV[6]  only with a successor: its arrival number, or '0'
 * ARGV[7]  only with a successor: '!' if the store can't detect its inbox, else ''
 *
 * Reply: 'released', 'kept', or 'lost' if the member didn't own the lock; then the reply of `acquire` for the successor
 */
export const releaseScript = defineScript<
  readonly [
    member: string,
    token: string,
    minHoldMs: number,
    ...successor: [] | [successor: string, successorLeaseMs: number, arrival: string, mark: string],
  ],
  RawRelease,
  ReleaseReply
>(
  'release',
  ['lock', 'queue', 'fence'],
  lua`${IS_ALONE}
local member, successor = ARGV[1], ARGV[4]
local hold = member .. '${BEFORE_TOKEN}' .. ARGV[2]
-- The common case: the lock has no waiters and no other owners.
if ARGV[3] == '0' and not successor and isAlone(hold) then
  redis.call('DEL', KEYS[lock])
  return 'released'
end
${IS_QUEUE}
local queueLasts = redis.call('PTTL', KEYS[queue])
local isQueued = isQueue(queueLasts)
if not isQueued and queueLasts ~= -2 then successor = nil end
local held, voidAt, holds
if ARGV[2] ~= '' and ARGV[3] == '0' then
  held, voidAt, holds = unpack(redis.call('HMGET', KEYS[lock], hold, '${UNTIL_FIELD}', '${HOLDS_FIELD}'))
end
${CLOCK}
local isOwn = held and not holds and (not voidAt or now < voidAt * 1000)
-- The same case, for a grant that the member releases without having confirmed it.
if isOwn and not successor and not isQueued then
  redis.call('DEL', KEYS[lock])
  return {'released'}
end
${SPLIT}${OWN}${CURRENT}${LEAVE}${ENQUEUE}${GRANT}${HELD_REPLY}
local function stayClosed(status)
  if not successor then return {status} end
  local place, rejoined = enqueue(successor, ARGV[7], ARGV[6])
  return {status, unpack(heldReply(successor, place, rejoined))}
end
if isOwn then
  redis.call('DEL', KEYS[lock])
elseif holds or redis.call('HGET', KEYS[lock], '${HOLDS_FIELD}') then
  -- The lock was joined.
  local left, isMine = leave(member, ARGV[2])
  if ARGV[2] == '' and isQueued then redis.call('ZREM', KEYS[queue], member, member .. '${UNSEEN}') end
  if not isMine then
    if not left and isQueued then grant() end
    return {'lost'}
  end
  if left then return stayClosed('released') end
else
  -- The token is empty, or there is a minHold, or the member no longer owns the lock.
  local field, left = current()
  if field == '${COOLDOWN_FIELD}' and member == '${COOLDOWN_HOLDER}' then
    redis.call('PEXPIRE', KEYS[lock], math.min(left, tonumber(ARGV[3])))
    return {'kept'}
  end
  local owner, token = split(field)
  if ARGV[2] == '' and isQueued then redis.call('ZREM', KEYS[queue], member, member .. '${UNSEEN}') end
  if owner ~= member or (ARGV[2] ~= '' and ARGV[2] ~= token) then
    if not field and isQueued then grant() end
    return {'lost'}
  end
  local minHold = tonumber(ARGV[3])
  local rest = math.min(minHold, math.ceil(tonumber(token) / 1000 + minHold - now / 1000))
  if left >= 0 then rest = math.min(rest, left) end
  redis.call('DEL', KEYS[lock])
  if rest > 0 then
    redis.call('HSET', KEYS[lock], '${COOLDOWN_FIELD}', field)
    setExpiry(rest)
    return stayClosed('kept')
  end
end
-- The lock is free, and goes to the first waiter, which may be the successor.
if not successor then
  if isQueued then grant() end
  return {'released'}
end
local lease = tonumber(ARGV[5])
if not isQueued then return {'released', 'acquired', own(successor, lease), lease} end
local place, rejoined = enqueue(successor, ARGV[7], ARGV[6])
local ownToken = grant(successor, lease)
if not ownToken and redis.call('EXISTS', KEYS[lock]) == 0 then
  redis.call('ZREM', KEYS[queue], successor .. ARGV[7])
  ownToken = own(successor, lease)
end
if ownToken then return {'released', 'acquired', ownToken, lease} end
return {'released', unpack(heldReply(successor, place, rejoined))}
`,
  (reply) => {
    if (reply === 'released') return { status: reply };
    const [status, ...successor] = reply;
    if (successor.length === 0) return { status };
    return { status, successor: successor[0] === 'held' ? parseHeld(successor) : parseAcquired(successor) };
  },
  { status: 'lost' },
);
