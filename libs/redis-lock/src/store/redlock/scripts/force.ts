import { HOLDERS } from '../../redis/scripts/fragments/descriptions.js';
import { HAS_QUEUE } from '../../redis/scripts/fragments/queue.js';
import { parseForce, type RawForce, type ForceOutcome } from '../../redis/scripts/replies.js';
import { defineScript, lua } from '../../redis/scripts/script.js';
import { WAKE_NEXT } from './release.js';

/**
 * Removes the holder of a lock on this server, or one member, and wakes the next waiter. The member is also removed
 * from the waiters. The client notifies it, because one server can't know whether the member really held the lock.
 *
 * ARGV[1]  the member, or '' to remove any holder and end a cooldown
 *
 * Reply: as for a single Redis
 */
export const forceScript = defineScript<readonly [member: string], RawForce, ForceOutcome>(
  'force',
  ['lock', 'queue'],
  lua`${HAS_QUEUE}${HOLDERS}${WAKE_NEXT}
local isQueued = hasQueue()
local found, rest = holders()
local holder = found[1]
local answer = {0, 0, ''}
local function forget(member)
  return isQueued and redis.call('ZREM', KEYS[queue], member) or 0
end
if holder and (ARGV[1] == '' or ARGV[1] == holder[1]) then
  redis.call('DEL', KEYS[lock])
  forget(holder[1])
  answer[4] = holder
elseif ARGV[1] ~= '' then
  answer[2] = forget(ARGV[1])
elseif rest > 0 then
  redis.call('DEL', KEYS[lock])
  answer[1] = 1
end
if isQueued then wakeNext() end
return answer
`,
  parseForce,
);
