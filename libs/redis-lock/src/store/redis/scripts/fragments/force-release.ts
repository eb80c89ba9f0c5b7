import { FORCED, REMOVED, UNSEEN } from '../../../layout.js';
import { lua } from '../script.js';
import { LISTENERS } from './grants.js';

/**
 * For scripts whose ARGV[1] is a member, and whose ARGV[2] says who forces the release.
 *
 * `tell(member, what)`: notifies a member that it has lost the lock, or its place in the queue.
 * `unqueue()`: removes the member from the queue and notifies it. Returns 1 if it was queued, or 0.
 */
export const UNQUEUE = lua`${LISTENERS}
local function tell(member, what)
  redis.pcall('PUBLISH', inboxOf(member), (what or '${FORCED}') .. ' ' .. member .. ' ' .. ARGV[2] .. ' ' .. KEYS[lock])
end
local function unqueue()
  if redis.call('ZREM', KEYS[queue], ARGV[1], ARGV[1] .. '${UNSEEN}') == 0 then return 0 end
  tell(ARGV[1], '${REMOVED}')
  return 1
end
`;
