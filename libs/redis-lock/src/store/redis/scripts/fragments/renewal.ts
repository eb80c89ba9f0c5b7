import { HOLDS_FIELD, LAST_JOINED, UNTIL_FIELD } from '../../../layout.js';
import { lua } from '../script.js';
import { CLOCK } from './clock.js';

/**
 * `renew(lock, owner, length, writes)`: extends the owner's lease to `length` ms. Returns the resulting lease, or -1 if
 * the owner is gone. With `writes`, it writes the lease even if it doesn't change.
 */
export const RENEW = lua`${CLOCK}
local function renew(lock, owner, length, writes)
  -- This changes nothing, but a replica refuses it, and so can't report a lock as gone that it merely lacks.
  if writes then redis.call('HDEL', lock, '') end
  local held, voidAt, holds = unpack(redis.call('HMGET', lock, owner, '${UNTIL_FIELD}', '${HOLDS_FIELD}'))
  if not held then return -1 end
  length = tonumber(length)
  local left = math.ceil(held - now / 1000)
  if holds and left <= 0 then return -1 end
  if voidAt then
    left = math.ceil(voidAt - now / 1000)
    if left <= 0 then return -1 end
    redis.call('HDEL', lock, '${UNTIL_FIELD}')
    length = math.max(length, left)
  elseif left >= length then
    if not writes then return left end
    length = left
  end
  -- PEXPIRE goes first: a server that is out of memory lets a script continue once it has written.
  if redis.call('PEXPIRE', lock, holds and math.max(length, redis.call('PTTL', lock)) or length) == 0 then return -1 end
  local mark = holds and string.find(held, '${LAST_JOINED}', 1, true) and '${LAST_JOINED}' or ''
  redis.call('HSET', lock, owner, text(math.floor(now / 1000) + length) .. mark)
  return length
end
`;
