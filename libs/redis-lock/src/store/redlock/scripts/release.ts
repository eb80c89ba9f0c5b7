import type { ReleaseReply } from '../../lock-store.js';
import { BEFORE_TOKEN, COOLDOWN_FIELD, COOLDOWN_HOLDER } from '../../layout.js';
import { CLOCK } from '../../redis/scripts/fragments/clock.js';
import { SET_EXPIRY } from '../../redis/scripts/fragments/holds.js';
import { CLIENT_OF, SPLIT } from '../../redis/scripts/fragments/names.js';
import { IS_QUEUE } from '../../redis/scripts/fragments/queue.js';
import { defineScript, lua } from '../../redis/scripts/script.js';

const STATUS = ['lost', 'released', 'kept'] as const;

/**
 * `wakeNext()`: if the lock is free, tells the first waiter whose inbox is open to retry. It grants nothing, because
 * this server doesn't know the state of the others.
 */
export const WAKE_NEXT = lua`${CLIENT_OF}
local function wakeNext()
  if redis.call('EXISTS', KEYS[lock]) == 1 then return end
  local prefix = string.match(KEYS[lock], '^[^{]*')
  while true do
    local next = redis.call('ZPOPMIN', KEYS[queue])[1]
    if not next then return end
    local inbox = prefix .. 'inbox:' .. clientOf(next)
    local listeners = redis.pcall('PUBSUB', 'NUMSUB', inbox)
    if listeners.err or tonumber(listeners[2]) > 0 then
      redis.pcall('PUBLISH', inbox, '0 ' .. next .. ' ' .. KEYS[lock])
      return
    end
  end
end
`;

/**
 * Ends a member's hold on this server, or starts its minHold cooldown, and wakes the next waiter. With an empty token,
 * the member *leaves*: it loses any hold, and is removed from the waiters. The member `minHold` stands for a cooldown,
 * and cuts what is left of it to ARGV 3.
 *
 * ARGV[1]  the member
 * ARGV[2]  its token, or '' for any
 * ARGV[3]  minHold, in ms from the acquisition, which was at token / 1000
 *
 * Reply: 1 for released, 2 for kept, or 0 if the member didn't own the lock
 */
export const releaseScript = defineScript<
  readonly [member: string, token: string, minHoldMs: string],
  number,
  ReleaseReply['status']
>(
  'release',
  ['lock', 'queue'],
  lua`${IS_QUEUE}
local member = ARGV[1]
local isQueued = isQueue(redis.call('PTTL', KEYS[queue]))
local status
if member == '${COOLDOWN_HOLDER}' and redis.call('HGET', KEYS[lock], '${COOLDOWN_FIELD}') then
  redis.call('PEXPIRE', KEYS[lock], math.min(redis.call('PTTL', KEYS[lock]), tonumber(ARGV[3])))
  return 2
end
if ARGV[2] ~= '' and ARGV[3] == '0' then
  status = redis.call('HDEL', KEYS[lock], member .. '${BEFORE_TOKEN}' .. ARGV[2])
  if not isQueued then return status end
end
${WAKE_NEXT}
local function answer(status)
  if isQueued then
    redis.call('ZREM', KEYS[queue], member)
    wakeNext()
  end
  return status
end
if status then return answer(status) end
${CLOCK}${SPLIT}${SET_EXPIRY}
local field = redis.call('HKEYS', KEYS[lock])[1]
local owner, token = split(field or '')
if owner ~= member or (ARGV[2] ~= '' and ARGV[2] ~= token) then return answer(0) end
local minHold, left = tonumber(ARGV[3]), redis.call('PTTL', KEYS[lock])
local rest = math.min(minHold, math.ceil(tonumber(token) / 1000 + minHold - now / 1000))
if left >= 0 then rest = math.min(rest, left) end
redis.call('DEL', KEYS[lock])
if rest <= 0 then return answer(1) end
redis.call('HSET', KEYS[lock], '${COOLDOWN_FIELD}', field)
setExpiry(rest)
return answer(2)
`,
  (status) => STATUS[status] ?? 'lost',
  'lost',
);
