import type { LockState } from '../../lock-store.js';
import { BEFORE_PERMITS, HOLDS_FIELD, COOLDOWN_FIELD, UNTIL_FIELD } from '../../layout.js';
import { CLOCK } from './fragments/clock.js';
import { FOREIGN, SPLIT } from './fragments/names.js';
import { SHARE_NAMES } from './fragments/shares.js';
import { parseHeld, type RawHeld } from './replies.js';
import { defineScript, lua } from './script.js';

/**
 * Returns the holder of a lock, without changing anything. With shares, that is the holder whose lease ends first.
 *
 * Reply: the 'held' reply of `acquire` for a member that isn't queued, or nil if the lock is free
 */
export const inspectScript = defineScript<readonly [], RawHeld | null, LockState>(
  'inspect',
  ['lock', 'queue'],
  lua`${CLOCK}${SPLIT}${SHARE_NAMES}
local held, isVoid
local left = redis.call('PTTL', KEYS[lock])
local isForeign = left == -1
local fields = redis.pcall('HKEYS', KEYS[lock])
if fields.err then
  fields = {}
  for _, name in ipairs(redis.call('ZRANGE', KEYS[lock], 0, 0)) do ownerOf(name) end
  for _, name in ipairs(redis.call('ZRANGE', KEYS[lock], text(now / 1000), 'inf', 'BYSCORE', 'LIMIT', 0, 1)) do
    local ends = redis.call('ZSCORE', KEYS[lock], name)
    if ends then held, left = string.gsub(name, '%${BEFORE_PERMITS}%d+$', ''), math.ceil(ends - now / 1000) end
  end
end
for _, field in ipairs(fields) do
  if field == '${UNTIL_FIELD}' then
    local voidAt = tonumber(redis.call('HGET', KEYS[lock], field) or 0)
    if not voidAt then error('${FOREIGN} KEYS[lock]') end
    left = math.min(left, math.ceil(voidAt - now / 1000))
    isVoid = left <= 0
  elseif field ~= '${HOLDS_FIELD}' then
    held = field
    if field ~= '${COOLDOWN_FIELD}' and not split(field) then isForeign = true end
  end
end
if isForeign or (fields[1] and not held) then error('${FOREIGN} KEYS[lock]') end
if not held or isVoid then return nil end
return {'held', held, left, redis.call('ZCARD', KEYS[queue])}
`,
  (reply) => (reply ? parseHeld(reply) : { status: 'free' }),
);
