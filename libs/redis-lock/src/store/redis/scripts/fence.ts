import { FOREIGN, IS_TOKEN } from './fragments/names.js';
import { defineScript, lua } from './script.js';

/**
 * Records the highest fencing token presented for a name, always with an expiry. A value that isn't a token, or has no
 * expiry, is foreign data.
 *
 * ARGV[1]  the token
 * ARGV[2]  how long to keep it, in ms
 *
 * Reply: the highest token, including this one
 */
export const fenceScript = defineScript<readonly [token: string, keepMs: number], string, number>(
  'fence',
  ['highest'],
  lua`${IS_TOKEN}
local highest = redis.call('GET', KEYS[highest])
if highest and not (isToken(highest) and redis.call('PTTL', KEYS[highest]) ~= -1) then error('${FOREIGN} KEYS[highest]') end
if highest and tonumber(highest) > tonumber(ARGV[1]) then return highest end
redis.call('SET', KEYS[highest], ARGV[1], 'PX', ARGV[2])
return ARGV[1]
`,
  Number,
);
