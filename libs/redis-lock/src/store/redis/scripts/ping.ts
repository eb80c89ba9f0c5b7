import { CLOCK } from './fragments/clock.js';
import { FOREIGN } from './fragments/names.js';
import { HIGHEST_TOKEN } from './fragments/tokens.js';
import { defineScript, lua } from './script.js';

/**
 * Checks whether a server can serve locks. It runs the commands that acquire and release a free lock on a key that
 * doesn't exist, and leaves nothing behind. It only reads the token counter, which may be left out of KEYS.
 *
 * Reply: 0
 */
export const pingScript = defineScript<readonly [], number, void>(
  'ping',
  ['ping', 'fence'],
  lua`${CLOCK}
-- ZADD goes first: a server that is out of memory lets a script continue once it has written.
local added = redis.call('ZADD', KEYS[ping], 'XX', 0, '')
if redis.call('EXISTS', KEYS[ping]) == 1 then return added end
local highest = KEYS[fence] and redis.pcall('GET', KEYS[fence]) or 0
-- Plain locks work without the permission for GET.
if type(highest) == 'table' then highest = string.find(highest.err, 'WRONGTYPE') and '' or 0 end
local number = tonumber(highest)
if not number or not (number <= ${HIGHEST_TOKEN}) then error('${FOREIGN} KEYS[fence]') end
-- These run before anything is written, so that a refusal leaves nothing. Some proxies refuse every script with unpack.
redis.call('DEL', KEYS[ping])
redis.call('PEXPIRE', KEYS[ping], 1)
unpack(redis.call('HKEYS', KEYS[ping]))
redis.call('SET', KEYS[ping], text(now), 'XX', 'KEEPTTL', 'GET')
redis.call('HSET', KEYS[ping], '', text(now))
redis.call('DEL', KEYS[ping])
return added
`,
  () => undefined,
);
