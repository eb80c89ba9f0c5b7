import { GRANT_CONFIRM_MS, GRANT_LEASE_MS } from '../../../lock-store.js';
import { BEFORE_NUMBER, COOLDOWN_FIELD, UNSEEN, UNTIL_FIELD } from '../../../layout.js';
import { lua } from '../script.js';
import { CLOCK } from './clock.js';
import { CURRENT, OWN } from './holds.js';
import { CLIENT_OF } from './names.js';
import { QUEUE_MS } from './queue.js';

/**
 * `inboxOf(member)`: the channel on which a member receives its grants. `listeners(inbox)`: how many clients subscribe
 * to it, or -1 if unknown. The prefix of the inboxes is taken from the key of the token counter. In a Cluster, that key
 * ends with the tag of a slot; then subscribers aren't counted, because a node knows only its own.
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
 * `grant(member, lease)`: makes the next waiter the owner and notifies it. Returns the token if that waiter is the
 * given member. It first checks whether the waiter's inbox is open, because a published message can't be taken back.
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
 * `heldReply(member, place, rejoined, field, left)`: builds the 'held' reply for a member that doesn't own the lock.
 * `field` and `left` are the holder and its remaining time, and are looked up if missing. During a cooldown, the reply
 * also names the last holder, by its token: a waiter ignores grants up to that token, which a slow message may
 * still deliver. A lock that has expired during the script counts as a cooldown that ends now.
 */
export const HELD_REPLY = lua`${CURRENT}${LISTENERS}
local function heldReply(member, place, rejoined, field, left)
  if not field then field, left = current() end
  if not field then field, left = '${COOLDOWN_FIELD}', 0 end
  if field == '${COOLDOWN_FIELD}' then field = '${COOLDOWN_FIELD}${BEFORE_NUMBER}' .. (redis.call('HGET', KEYS[lock], field) or '') end
  local queued = redis.call('ZCARD', KEYS[queue])
  if not place then return {'held', field, left, queued} end
  return {'held', field, left, queued, place, rejoined, listeners(inboxOf(member))}
end
`;
