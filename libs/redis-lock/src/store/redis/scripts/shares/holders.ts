import type { Holders } from '../../../lock-store.js';
import { COOLDOWN_FIELD, timeOfToken } from '../../../layout.js';
import { CLOCK } from '../fragments/clock.js';
import { SHARE_NAMES } from '../fragments/shares.js';
import { defineScript, lua } from '../script.js';

type RawHolders = [queued: number, ...holders: [member: string, token: string, permits: number, remainingMs: number][]];

/**
 * Returns the holders of a lock with shares, without changing anything.
 *
 * Reply: the number of waiters, then the holders
 */
export const shareHoldersScript = defineScript<readonly [], RawHolders, Holders>(
  'share-holders',
  ['lock', 'queue'],
  lua`${CLOCK}${SHARE_NAMES}
local answer = {redis.call('ZCARD', KEYS[queue])}
local holders = redis.call('ZRANGE', KEYS[lock], 0, -1, 'WITHSCORES')
for i = 1, #holders, 2 do
  local left = math.ceil(holders[i + 1] - now / 1000)
  local member, token = ownerOf(holders[i])
  if left > 0 then answer[#answer + 1] = {member, token, permitsOf(holders[i]), left} end
end
return answer
`,
  ([queued, ...holders]) => ({
    queued,
    permits: holders.reduce((sum, [, , permits]) => sum + permits, 0),
    holders: holders
      .filter(([member]) => !member.startsWith(COOLDOWN_FIELD))
      .map(([holder, token, permits, remainingMs]) => ({
        holder,
        token: Number(token),
        permits,
        heldSince: timeOfToken(Number(token)),
        remainingMs,
      })),
  }),
);
