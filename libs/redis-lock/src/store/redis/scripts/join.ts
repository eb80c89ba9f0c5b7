import type { RenewReply } from '../../lock-store.js';
import { BEFORE_TOKEN, HANDED_OFF, HOLDS_FIELD, COOLDOWN_FIELD, LAST_JOINED, UNTIL_FIELD } from '../../layout.js';
import { CLOCK } from './fragments/clock.js';
import { KEEP_ALIVE, LEAVE } from './fragments/holds.js';
import { parseRenew } from './replies.js';
import { defineScript, lua } from './script.js';

/**
 * Makes a member an additional owner of the lock that is held under a token, with a lease of its own. After a hand-off,
 * the member takes the lock over. Joining confirms a grant, and marks the member as the last to have joined. Joining
 * again only extends the member's lease. The script uses only the lock key.
 *
 * ARGV[1]  the member
 * ARGV[2]  the token of the lock
 * ARGV[3]  the lease, in ms
 *
 * Reply: the lease in ms, or -1 if the lock isn't held under that token
 */
export const joinScript = defineScript<readonly [member: string, token: string, leaseMs: number], number, RenewReply>(
  'join',
  ['lock'],
  lua`${CLOCK}${KEEP_ALIVE}${LEAVE}
local own, handedOff = ARGV[1] .. '${BEFORE_TOKEN}' .. ARGV[2], '${HANDED_OFF}${BEFORE_TOKEN}' .. ARGV[2]
local before = redis.call('HGET', KEYS[lock], own)
local ends = math.max(math.floor(now / 1000) + tonumber(ARGV[3]), tonumber(before or 0))
local isHeld, isOver, previous
for _, field in ipairs(redis.call('HKEYS', KEYS[lock])) do
  local stored = redis.call('HGET', KEYS[lock], field) or ''
  local value = tonumber(stored) or 0
  if field == '${UNTIL_FIELD}' then
    if now >= value * 1000 then return -1 end
  elseif field ~= '${HOLDS_FIELD}' then
    if field == '${COOLDOWN_FIELD}' or string.match(field, '${BEFORE_TOKEN}(%d+)$') ~= ARGV[2] then return -1 end
    if value > now / 1000 then isHeld = true else isOver = true end
    if string.find(stored, '${LAST_JOINED}', 1, true) then previous = field end
  end
end
if not isHeld or not keepAlive() then
  if isOver then redis.call('DEL', KEYS[lock]) end
  return -1
end
if not before then
  redis.call('HDEL', KEYS[lock], '${UNTIL_FIELD}', handedOff)
  if previous then redis.call('HSET', KEYS[lock], previous, text(tonumber(redis.call('HGET', KEYS[lock], previous)))) end
end
redis.call('HSET', KEYS[lock], own, text(ends) .. ((not before or previous == own) and '${LAST_JOINED}' or ''))
leave('', '')
return math.ceil(ends - now / 1000)
`,
  parseRenew,
  { status: 'gone' },
);

/**
 * Ends the hold of an owner after which no member has joined, and keeps the key locked until one joins under the same
 * token. Earlier owners keep their holds.
 *
 * ARGV[1]  the member
 * ARGV[2]  the token of the lock
 * ARGV[3]  how long to keep the key locked, in ms
 *
 * Reply: 1, or 0 if the member isn't an owner, or if another has joined after it, even one that has left
 */
export const handOffScript = defineScript<readonly [member: string, token: string, keepMs: number], number, boolean>(
  'hand-off',
  ['lock'],
  lua`${CLOCK}${KEEP_ALIVE}${LEAVE}
local own, handedOff = ARGV[1] .. '${BEFORE_TOKEN}' .. ARGV[2], '${HANDED_OFF}${BEFORE_TOKEN}' .. ARGV[2]
local held, void, holds, before = unpack(redis.call('HMGET', KEYS[lock], own, '${UNTIL_FIELD}', '${HOLDS_FIELD}', handedOff))
if not held then return before and 1 or 0 end
if void and now >= void * 1000 then return 0 end
if holds and (tonumber(held) <= now / 1000 or not string.find(held, '${LAST_JOINED}', 1, true)) then return 0 end
if not keepAlive() then return 0 end
redis.call('HDEL', KEYS[lock], '${UNTIL_FIELD}')
redis.call('HSET', KEYS[lock], handedOff, text(math.floor(now / 1000) + tonumber(ARGV[3])))
leave(ARGV[1], ARGV[2])
return 1
`,
  (isHandedOff) => isHandedOff === 1,
  false,
);
