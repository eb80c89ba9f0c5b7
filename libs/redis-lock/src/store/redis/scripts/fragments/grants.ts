import { GRANT_CONFIRM_MS, GRANT_LEASE_MS } from '../../../lock-store.js';
import { BEFORE_NUMBER, COOLDOWN_FIELD, UNSEEN, UNTIL_FIELD } from '../../../layout.js';
import { lua } from '../script.js';
import { CLOCK } from './clock.js';
import { CURRENT, OWN } from './holds.js';
import { CLIENT_OF } from './names.js';
import { QUEUE_MS } from './queue.js';

/**
 * `inboxOf(member)`: the channel that tells a member about its grants. `listeners(inbox)`: how many clients listen
 * there, or -1 if unknown. The names of inboxes begin like the name of the fence. In a Cluster, the fence ends with the
 * tag of a slot; then nobody is counted, because a node knows only its own subscribers.
 */
export const LISTENERS = lua`${CLIENT_OF}
local prefix, slot = string.match(KEYS[fence], '^(.*:)fence(.*)$')
local function inboxOf(member) return prefix .. 'inbox:' .. clientOf(member) end
local function listeners(inbox)
  if slot ~= '' then return -1 end
  local reply = redis.pcall('PUBSUB', 'NUMSUB', inbox)
  return reply.err and -1 or tonumber(reply[2])
end
`;

/**
 * `grant(member, lease)`: makes the next member in the queue the owner and tells it. Returns the token if that is the
 * given member. It first checks whether the member's process listens, because a published message can't be taken back.
 */
export const GRANT = lua`${CLOCK}${OWN}${LISTENERS}
local function grant(self, lease)
  while true do
    local popped = redis.call('ZPOPMIN', KEYS[queue])
    if not popped[1] then return nil end
    local member, mark = string.match(popped[1], '^(.-)(${UNSEEN}?)$')
    if member == self then return own(member, lease) end
    local inbox = inboxOf(member)
    if mark == '${UNSEEN}' or listeners(inbox) ~= 0 then
      local voidAt = text(math.floor(now / 1000) + ${GRANT_CONFIRM_MS})
      local token = own(member, ${GRANT_LEASE_MS}, '${UNTIL_FIELD}', voidAt)
      local told = redis.pcall('PUBLISH', inbox, token .. ' ' .. member .. ' ' .. KEYS[lock])
      if type(told) == 'table' and told.err then
        redis.call('DEL', KEYS[lock])
        redis.call('ZADD', KEYS[queue], popped[2], popped[1])
        redis.call('PEXPIRE', KEYS[queue], ${QUEUE_MS})
      end
      return nil
    end
  end
end
`;

/**
 * `answer(member, place, rejoined, field, left)`: the answer to a member that doesn't own the lock. The last two say
 * who does, and for how long; if they are missing, they are looked up. For a key that rests, it also says who had it: a
 * member that was granted the lock before that, and hears of it only now, must know that this is over.
 */
export const HELD_REPLY = lua`${CURRENT}${LISTENERS}
local function answer(member, place, rejoined, field, left)
  if not field then field, left = current() end
  if field == '${COOLDOWN_FIELD}' then field = '${COOLDOWN_FIELD}${BEFORE_NUMBER}' .. redis.call('HGET', KEYS[lock], field) end
  local queued = redis.call('ZCARD', KEYS[queue])
  if not place then return {'held', field, left, queued} end
  return {'held', field, left, queued, place, rejoined, listeners(inboxOf(member))}
end
`;
