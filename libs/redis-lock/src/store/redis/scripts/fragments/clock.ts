import { lua } from '../script.js';

/**
 * `now`: the server's clock in µs, read once per script. `text(n)`: formats a 16-digit number in full, unlike tostring.
 * `%d` is far cheaper than `%.0f`, but doesn't round. Where a C `long` has 32 bits, it overflows to 11 characters at
 * most. A script that can return early does so before this fragment.
 */
export const CLOCK = lua`
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local function text(n)
  local digits = n % 1 == 0 and string.format('%d', n)
  return digits and (#digits > 11 or n < ${2 ** 31}) and digits or string.format('%.0f', n)
end
`;
