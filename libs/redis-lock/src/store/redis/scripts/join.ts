import type { RenewReply } from '../../lock-store.js';
import { BEFORE_TOKEN, HANDED_OFF, HOLDS_FIELD, COOLDOWN_FIELD, UNTIL_FIELD } from '../../layout.js';
import { CLOCK } from './fragments/clock.js';
import { SET_EXPIRY } from './fragments/holds.js';
import { parseRenew } from './replies.js';
import { defineScript, lua } from './script.js';

/**
 * Makes a member an additional owner of the lock that is held under a token, with a lease of its own. After a hand-off,
 * the member takes the lock over. Joining confirms a grant, and joining again extends the member's lease. The script
 * uses only the lock key.
 *
 * ARGV  1 member, 2 token, 3 lease in ms
 * Reply: the lease in ms, or -1 if the lock isn't held under that token
 */
export const joinScript = defineScript<readonly [member: string, token: string, leaseMs: number], number, RenewReply>(
  'join',
  ['lock'],
  lua`${CLOCK}
local own, handedOff = ARGV[1] .. '${BEFORE_TOKEN}' .. ARGV[2], '${HANDED_OFF}${BEFORE_TOKEN}' .. ARGV[2]
local ends = math.floor(now / 1000) + tonumber(ARGV[3])
local last, count, isHeld, isOver = ends, 1, false, false
for _, field in ipairs(redis.call('HKEYS', KEYS[lock])) do
  local value = tonumber(redis.call('HGET', KEYS[lock], field)) or 0
  if field == '${UNTIL_FIELD}' then
    if now >= value * 1000 then return -1 end
  elseif field ~= '${HOLDS_FIELD}' then
    if field == '${COOLDOWN_FIELD}' or string.match(field, '${BEFORE_TOKEN}(%d+)$') ~= ARGV[2] then return -1 end
    if value <= now / 1000 then
      redis.call('HDEL', KEYS[lock], field)
      isOver = true
    else
      isHeld = true
      if field == own then
        ends = math.max(ends, value)
      elseif field ~= handedOff then
        count = count + 1
      end
      if field ~= handedOff then last = math.max(last, value) end
    end
  end
end
if not isHeld then
  if isOver then redis.call('DEL', KEYS[lock]) end
  return -1
end
redis.call('HDEL', KEYS[lock], '${UNTIL_FIELD}', handedOff)
redis.call('HSET', KEYS[lock], own, text(ends), '${HOLDS_FIELD}', count)
redis.call('PEXPIRE', KEYS[lock], math.ceil(last - now / 1000))
return math.ceil(ends - now / 1000)
`,
  parseRenew,
  { status: 'gone' },
);

/**
 * Ends the hold of a lock's only owner, and keeps the key locked until a member joins it under the same token.
 *
 * ARGV  1 member, 2 token, 3 how long to keep the key locked, in ms
 * Reply: 1, or 0 if the member isn't the only owner
 */
export const handOffScript = defineScript<readonly [member: string, token: string, keepMs: number], number, boolean>(
  'hand-off',
  ['lock'],
  lua`${CLOCK}${SET_EXPIRY}
local own, handedOff = ARGV[1] .. '${BEFORE_TOKEN}' .. ARGV[2], '${HANDED_OFF}${BEFORE_TOKEN}' .. ARGV[2]
local held, void, holds, before = unpack(redis.call('HMGET', KEYS[lock], own, '${UNTIL_FIELD}', '${HOLDS_FIELD}', handedOff))
if before then return 1 end
if not held or (void and now >= void * 1000) then return 0 end
for _, field in ipairs(holds and redis.call('HKEYS', KEYS[lock]) or {}) do
  local isOther = field ~= own and field ~= '${HOLDS_FIELD}' and field ~= '${UNTIL_FIELD}'
  if isOther and tonumber(redis.call('HGET', KEYS[lock], field)) > now / 1000 then return 0 end
end
redis.call('DEL', KEYS[lock])
redis.call('HSET', KEYS[lock], handedOff, text(math.floor(now / 1000) + tonumber(ARGV[3])), '${HOLDS_FIELD}', 1)
lasts(ARGV[3])
return 1
`,
  (isHandedOff) => isHandedOff === 1,
  false,
);
