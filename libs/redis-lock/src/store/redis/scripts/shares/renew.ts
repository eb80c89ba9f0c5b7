import type { RenewReply } from '../../../lock-store.js';
import { LIMIT_FIELD, UNCONFIRMED } from '../../../layout.js';
import { CLOCK } from '../fragments/clock.js';
import { SHARE_NAMES } from '../fragments/shares.js';
import { parseRenew } from '../replies.js';
import { defineScript, lua } from '../script.js';

/**
 * Extends the lease of a holder of a lock with shares, as `renew` does. The members hash, which alone tells a
 * semaphore's size and a reader from a permit, then lasts as long. Its key may be left out: while a Cluster slot is moving,
 * only a script with a single key is sure to run.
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
  ['lock', 'members'],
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
local lasts = math.max(lease, redis.call('PTTL', KEYS[lock]))
if redis.call('PEXPIRE', KEYS[lock], lasts) == 0 then return -1 end
redis.call('ZADD', KEYS[lock], text(math.floor(now / 1000) + lease), name)
if KEYS[members] and type(redis.pcall('HGET', KEYS[members], '${LIMIT_FIELD}')) == 'string' then
  redis.call('PEXPIRE', KEYS[members], lasts)
end
return lease
`,
  parseRenew,
  { status: 'gone' },
);
