import { RESERVED_TOKENS } from '../../../lock-store.js';
import { BEFORE_TOKEN, HOLDS_FIELD, COOLDOWN_FIELD, UNTIL_FIELD } from '../../../layout.js';
import { lua } from '../script.js';
import { CLOCK } from './clock.js';
import { FOREIGN, SPLIT } from './names.js';
import { DROP_CLIENTS } from './queue.js';
import { COUNT } from './tokens.js';

/**
 * `setExpiry(ms)`: sets the expiry of the lock that was just written. If that fails, because `ms` isn't a whole number, it
 * deletes the lock, which would otherwise stay locked forever.
 */
export const SET_EXPIRY = lua`
local function setExpiry(ms)
  local set = redis.pcall('PEXPIRE', KEYS[lock], ms)
  if type(set) ~= 'table' then return end
  redis.call('DEL', KEYS[lock])
  error(set.err)
end
`;

/** `isAlone(hold)`: whether that hold is confirmed, and its lock has no waiters and no other owners. */
export const IS_ALONE = lua`
local function isAlone(hold)
  if redis.call('EXISTS', KEYS[queue]) == 1 then return false end
  local fields = redis.call('HKEYS', KEYS[lock])
  return fields[1] == hold and not fields[2]
end
`;

/** Longer than a script runs, in ms. */
export const SCRIPT_MS = 1_000;

/**
 * `keepAlive(left)`: keeps the lock from expiring until the script has set its expiry, which it then must. Returns false
 * if it's too late. Unlike Redis, Kvrocks lets a key expire between the commands of a script. `left` is the lock's PTTL,
 * and is looked up if missing.
 */
export const KEEP_ALIVE = lua`
local function keepAlive(left)
  return (left or redis.call('PTTL', KEYS[lock])) >= ${SCRIPT_MS} or redis.call('PEXPIRE', KEYS[lock], ${SCRIPT_MS}) == 1
end
`;

/**
 * `own(member, lease, ...)`: makes a member the owner, writes any further fields to the hash, and returns the fencing
 * token. It also reserves the numbers that the client may need for local hand-overs.
 */
export const OWN = lua`${CLOCK}${COUNT}${SET_EXPIRY}
local function own(member, lease, ...)
  local token = count(${RESERVED_TOKENS}, member)
  redis.call('HSET', KEYS[lock], member .. '${BEFORE_TOKEN}' .. token, text(math.floor(now / 1000) + lease), ...)
  setExpiry(lease)
  return token
end
`;

/**
 * `current([member])`: returns the holder's field, its remaining time in ms, and whether it's an unconfirmed grant. Of a
 * joined lock's holders, it prefers `member`. If the hash isn't a lock, it returns the foreign field. It also removes a
 * grant that wasn't confirmed in time: that client is dead or stopped, so all its members leave the queue too.
 */
export const CURRENT = lua`${CLOCK}${SPLIT}${DROP_CLIENTS}
local function current(member)
  local held, voidAt
  local fields = redis.call('HKEYS', KEYS[lock])
  for _, field in ipairs(fields) do
    if field == '${UNTIL_FIELD}' then
      voidAt = tonumber(redis.call('HGET', KEYS[lock], field) or 0)
      if not voidAt then return field, -1 end
    elseif field ~= '${HOLDS_FIELD}' then
      if not split(field) and field ~= '${COOLDOWN_FIELD}' then return field, redis.call('PTTL', KEYS[lock]), false end
      if not member or split(held) ~= member then held = field end
    end
  end
  if not held then return fields[1], -1 end
  local left = redis.call('PTTL', KEYS[lock])
  if left == -2 then return end
  if not voidAt then return held, left, false end
  if now < voidAt * 1000 then return held, math.min(left, math.ceil(voidAt - now / 1000)), true end
  redis.call('DEL', KEYS[lock])
  local dead = {}
  dead[clientOf(split(held) or '')] = true
  dropClients(dead)
end
`;

/**
 * `leave(member, token)`: removes the expired holds from a joined lock, and the member's hold under that token, or
 * under any token if it is ''. Returns how long the others still hold the lock, in ms, or nil; and whether the member
 * held it.
 */
export const LEAVE = lua`${CLOCK}${SPLIT}${KEEP_ALIVE}
local function leave(member, token)
  local count, last, isMine = 0, 0, false
  for _, field in ipairs(redis.call('HKEYS', KEYS[lock])) do
    local owner, number = split(field)
    if not owner and field ~= '${HOLDS_FIELD}' and field ~= '${UNTIL_FIELD}' then error('${FOREIGN} KEYS[lock]') end
    if owner then
      local ends = tonumber(redis.call('HGET', KEYS[lock], field)) or 0
      local isOver = ends <= now / 1000
      local isOwn = owner == member and (token == '' or token == number)
      if isOwn then isMine = not isOver end
      if isOwn or isOver then
        redis.call('HDEL', KEYS[lock], field)
      else
        count, last = count + 1, math.max(last, ends)
      end
    end
  end
  if count == 0 or not keepAlive() then
    redis.call('DEL', KEYS[lock])
    return nil, isMine
  end
  local left = math.ceil(last - now / 1000)
  redis.call('HSET', KEYS[lock], '${HOLDS_FIELD}', count)
  redis.call('PEXPIRE', KEYS[lock], left)
  return left, isMine
end
`;
