import { lua } from '../script.js';

/**
 * `now`: the server's clock in µs, read once per script. `text(n)`: formats a 16-digit number in full, unlike tostring.
 * A script that can return early does so before this fragment.
 */
export const CLOCK = lua`
local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local function text(n) return string.format('%.0f', n) end
`;
