import type { RenewReply } from '../../../lock-store.js';
import { UNCONFIRMED } from '../../../layout.js';
import { CLOCK } from '../fragments/clock.js';
import { SHARE_NAMES } from '../fragments/shares.js';
import { parseRenew } from '../replies.js';
import { defineScript, lua } from '../script.js';

/**
 * Extends the lease of a holder of a lock with shares, as `renew` does. It uses only the lock key, so it works while a
 * Cluster slot is moving.
 *
 * ARGV[1]  the owner (`<member>/<token>`)
 * ARGV[2]  its permits
 * ARGV[3]  the lease, in ms
 * ARGV[4]  optional: any value, to write even if nothing changes, which a replica refuses
 *
 * Reply: the resulting lease in ms, or -1 if the owner isn't a holder
 */
export const shareRenewScript = defineScript<
  readonly [owner: string, permits: number, leaseMs: number, write?: 'write'],
  number,
  RenewReply
>(
  'share-renew',
  ['lock'],
  lua`${CLOCK}${SHARE_NAMES}
if ARGV[4] then redis.call('ZREM', KEYS[lock], '') end
local name, expiry = find(ARGV[1], ARGV[2])
local left = expiry and math.ceil(expiry - now / 1000) or 0
if left <= 0 then return -1 end
local lease = tonumber(ARGV[3])
if left >= lease then
  if not ARGV[4] and not string.find(expiry, '${UNCONFIRMED}', 1, true) then return left end
  lease = left
end
-- PEXPIRE goes first: a server that is out of memory lets a script continue once it has written.
if redis.call('PEXPIRE', KEYS[lock], math.max(lease, redis.call('PTTL', KEYS[lock]))) == 0 then return -1 end
redis.call('ZADD', KEYS[lock], text(math.floor(now / 1000) + lease), name)
return lease
`,
  parseRenew,
  { status: 'gone' },
);
