import { BEFORE_NUMBER, RATIONED } from '../../../layout.js';
import { lua } from '../script.js';
import { CLOCK } from './clock.js';
import { FOREIGN } from './names.js';

/** The highest number that is ever issued. It is exact in JavaScript, and so are the numbers reserved after it. */
export const HIGHEST_TOKEN = 9_007_199_254_740_000;

/** While the counter is further ahead of the clock than this, in µs, reserved numbers are rationed. */
const RATIONING_LEAD_US = 250;

/**
 * `count(reserved, member)`: returns a number above all that were issued, and at least the last even µs of the server's
 * clock, so that it grows even after the counter was lost. It also reserves `reserved` numbers after it, unless they
 * are rationed; see `RationingStore`. A rationed token takes at most two numbers, and no acquisition is as quick as 2
 * µs. If the key contains a value that isn't a counter, the value is restored.
 */
export const COUNT = lua`${CLOCK}
local function acceptsRationing(member) return string.find(member, '${BEFORE_NUMBER}${RATIONED}%d') end
local function count(reserved, member)
  local number = now - now % 2
  local stored = redis.call('SET', KEYS[fence], text(number + reserved), 'KEEPTTL', 'GET')
  local highest = tonumber(stored or 0)
  if highest and highest < number then return text(number) end
  if not highest or not (highest <= ${HIGHEST_TOKEN}) then
    redis.call('SET', KEYS[fence], stored, 'KEEPTTL')
    error('${FOREIGN} KEYS[fence]')
  end
  number = highest + 1
  if acceptsRationing(member) then
    local isRationed = number > now + ${RATIONING_LEAD_US}
    if isRationed then reserved = 0 end
    if (number % 2 == 1) ~= isRationed then number = number + 1 end
  end
  redis.call('SET', KEYS[fence], text(number + reserved), 'KEEPTTL')
  return text(number)
end
`;

/** `highestIssued()`: the highest number so far. Every later one that `count` returns for this lock is above it. */
export const HIGHEST_ISSUED = lua`
local function highestIssued()
  local highest = redis.call('GET', KEYS[fence]) or '0'
  if not tonumber(highest) then error('${FOREIGN} KEYS[fence]') end
  return highest
end
`;
