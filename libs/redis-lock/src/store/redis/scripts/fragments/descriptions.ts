import { BEFORE_NUMBER, HANDED_OFF, HOLDS_FIELD, COOLDOWN_FIELD, UNCONFIRMED, UNTIL_FIELD } from '../../../layout.js';
import { lua } from '../script.js';
import { CLOCK } from './clock.js';
import { FOREIGN, SPLIT } from './names.js';
import { SHARE_NAMES } from './shares.js';

/** `isShared()`: whether a key is a lock with shares. If the lock has no holders, its members hash shows that. */
export const IS_SHARED = lua`
local function isShared()
  local fields = redis.pcall('HKEYS', KEYS[lock])
  if fields.err then return true end
  return not fields[1] and redis.call('EXISTS', KEYS[members]) == 1
end
`;

/**
 * `holders()`: describes a plain lock. It changes nothing, and fails if the hash isn't a lock. It returns:
 * 1. `found`: the holders, each as a `RawHolder`: `{member, token, remainingMs, isConfirmed}`
 * 2. `rest`: the remaining cooldown in ms, or 0
 * 3. `isHandedOff`: 1 or 0
 *
 * `voidAt` is when an unconfirmed grant expires, and is false for any other lock. `lasts` is the remaining ms of the
 * whole lock, and `left` those of one holder. The two differ only in a joined lock, where each holder has its own expiry.
 */
export const HOLDERS = lua`${CLOCK}${SPLIT}
local function holders()
  local found, rest, isHandedOff = {}, 0, 0
  local fields = redis.call('HKEYS', KEYS[lock])
  if not fields[1] then return found, rest, isHandedOff end
  local lasts = redis.call('PTTL', KEYS[lock])
  local voidAt, isJoined = unpack(redis.call('HMGET', KEYS[lock], '${UNTIL_FIELD}', '${HOLDS_FIELD}'))
  local isForeign = lasts == -1
  if voidAt then lasts = math.min(lasts, math.ceil(voidAt - now / 1000)) end
  for _, field in ipairs(fields) do
    local member, token = split(field)
    if member then
      local left = isJoined and math.ceil((redis.call('HGET', KEYS[lock], field) or 0) - now / 1000) or lasts
      if left > 0 and member == '${HANDED_OFF}' then
        isHandedOff = 1
      elseif left > 0 then
        found[#found + 1] = {member, token, left, voidAt and 0 or 1}
      end
    elseif field == '${COOLDOWN_FIELD}' then
      rest = lasts
    elseif field ~= '${UNTIL_FIELD}' and field ~= '${HOLDS_FIELD}' then
      isForeign = true
    end
  end
  if isForeign then error('${FOREIGN} KEYS[lock]') end
  return found, rest, isHandedOff
end
`;

/**
 * `sharers()`: like `holders()`, for a lock with shares, which is never handed off. Each holder is
 * `{member, token, remainingMs, isConfirmed, permits, name in the sorted set}`. `names` alternates between such a name
 * and its score, which is its expiry. A fourth value counts the permits in cooldown.
 */
export const SHARERS = lua`${CLOCK}${SHARE_NAMES}
local function sharers()
  local found, rest, resting = {}, 0, 0
  local names = redis.call('ZRANGE', KEYS[lock], 0, -1, 'WITHSCORES')
  for i = 1, #names, 2 do
    local member, token = ownerOf(names[i])
    local left = math.ceil(names[i + 1] - now / 1000)
    if left > 0 and string.find(member, '${COOLDOWN_FIELD}${BEFORE_NUMBER}', 1, true) == 1 then
      rest = math.max(rest, left)
      resting = resting + permitsOf(names[i])
    elseif left > 0 then
      local isConfirmed = string.find(names[i + 1], '${UNCONFIRMED}', 1, true) and 0 or 1
      found[#found + 1] = {member, token, left, isConfirmed, permitsOf(names[i]), names[i]}
    end
  end
  return found, rest, 0, resting
end
`;
