import { HOLDERS, IS_SHARED } from './fragments/descriptions.js';
import { GRANT } from './fragments/grants.js';
import { LEAVE } from './fragments/holds.js';
import { UNQUEUE } from './fragments/force-release.js';
import { HAS_QUEUE } from './fragments/queue.js';
import { parseForce, type RawForce, type ForceOutcome } from './replies.js';
import { defineScript, lua } from './script.js';

/**
 * Removes all holders of a plain lock, or one member, notifies them, and grants the lock to the next waiter. A waiting
 * member only loses its place. If the key is a lock with shares, the script does nothing.
 *
 * ARGV[1]  the member, or '' to remove all holders and end a cooldown or hand-off
 * ARGV[2]  who forces it, without white space
 *
 * Reply: 1 if a cooldown or hand-off was ended, 1 if a waiter was removed, '', then the removed holders; or nil for a
 *        lock with shares
 */
export const forceScript = defineScript<
  readonly [member: string, by: string],
  RawForce | null,
  ForceOutcome | undefined
>(
  'force',
  ['lock', 'queue', 'fence', 'members'],
  lua`${IS_SHARED}
if isShared() then return nil end
${HAS_QUEUE}${HOLDERS}${LEAVE}${GRANT}${UNQUEUE}
local isQueued = hasQueue()
local found, rest, isHandedOff = holders()
local answer = {0, 0, ''}
for _, holder in ipairs(found) do
  if ARGV[1] == '' or holder[1] == ARGV[1] then
    answer[#answer + 1] = holder
    tell(holder[1])
  end
end
if ARGV[1] == '' then
  answer[1] = (rest > 0 or isHandedOff == 1) and 1 or 0
  redis.call('DEL', KEYS[lock])
else
  local isLast = #found == 1 and isHandedOff == 0
  if answer[4] and isLast then redis.call('DEL', KEYS[lock]) elseif answer[4] then leave(ARGV[1], '') end
  if isQueued then answer[2] = unqueue() end
end
if isQueued and redis.call('EXISTS', KEYS[lock]) == 0 then grant() end
return answer
`,
  (reply) => (reply ? parseForce(reply) : undefined),
);
