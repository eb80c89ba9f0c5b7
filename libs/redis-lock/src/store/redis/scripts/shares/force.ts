import { BEFORE_NUMBER, COOLDOWN_FIELD, COOLDOWN_HOLDER, LIMIT_FIELD } from '../../../layout.js';
import { SHARERS } from '../fragments/descriptions.js';
import { UNQUEUE } from '../fragments/force-release.js';
import { HAS_QUEUE } from '../fragments/queue.js';
import { SHARES } from '../fragments/shares.js';
import { parseForce, type RawForce, type ForceOutcome } from '../replies.js';
import { defineScript, lua } from '../script.js';

/**
 * Removes all holders of a lock with shares, or one member, notifies them, and serves the queue. A waiting member only
 * loses its place.
 *
 * ARGV[1]  the member, 'minHold' for the permits in cooldown, or '' for those and all holders
 * ARGV[2]  who forces it, without white space
 *
 * Reply: as for a plain lock, but with the total number of permits
 */
export const shareForceScript = defineScript<readonly [member: string, by: string], RawForce, ForceOutcome>(
  'share-force',
  ['lock', 'queue', 'fence', 'members'],
  lua`${HAS_QUEUE}${SHARES}${SHARERS}${UNQUEUE}
settle()
local isQueued = hasQueue()
local found, rest = sharers()
local answer = {0, 0, redis.call('HGET', KEYS[members], '${LIMIT_FIELD}') or ''}
for _, holder in ipairs(found) do
  if ARGV[1] == '' or holder[1] == ARGV[1] then
    remove(holder[6])
    answer[#answer + 1] = holder
    tell(holder[1])
  end
end
if (ARGV[1] == '' or ARGV[1] == '${COOLDOWN_HOLDER}') and rest > 0 then
  answer[1] = 1
  for _, name in ipairs(redis.call('ZRANGE', KEYS[lock], 0, -1)) do
    if string.find(name, '${COOLDOWN_FIELD}${BEFORE_NUMBER}', 1, true) == 1 then remove(name) end
  end
end
if ARGV[1] ~= '' and isQueued then
  answer[2] = unqueue()
  if answer[2] == 1 then redis.call('HDEL', KEYS[members], ARGV[1]) end
end
serve()
store()
return answer
`,
  parseForce,
);
