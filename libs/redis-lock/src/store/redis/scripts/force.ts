import { HOLDERS, IS_SHARED } from './fragments/descriptions.js';
import { GRANT } from './fragments/grants.js';
import { LEAVE } from './fragments/holds.js';
import { UNQUEUE } from './fragments/force-release.js';
import { HAS_QUEUE } from './fragments/queue.js';
import { parseForce, type RawForce, type ForceOutcome } from './replies.js';
import { defineScript, lua } from './script.js';

/**
 * Takes a plain lock away from its holders, or from one member, tells them, and grants it to the next in the queue. A
 * waiting member only loses its place. If the key is a lock with shares, it does nothing.
 *
 * ARGV  1 member, or '' for all holders and whatever else keeps the key closed, 2 who does it, without white space
 * Answer: whether the key was closed by minHold or a hand-off, whether a waiting member was removed, '', then who has
 * lost the lock; or nothing for a lock with shares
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
  if answer[4] and #found == 1 then redis.call('DEL', KEYS[lock]) elseif answer[4] then leave(ARGV[1], '') end
  if isQueued then answer[2] = unqueue() end
end
if isQueued and redis.call('EXISTS', KEYS[lock]) == 0 then grant() end
return answer
`,
  (reply) => (reply ? parseForce(reply) : undefined),
);
