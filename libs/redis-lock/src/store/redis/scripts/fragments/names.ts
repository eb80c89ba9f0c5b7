import { BEFORE_NUMBER, BEFORE_TOKEN } from '../../../layout.js';
import { lua } from '../script.js';

/**
 * The error of a script that finds data that this library didn't write; the key follows it. The script has written
 * nothing to that key by then. See `errors/foreign-data.ts`.
 */
export const FOREIGN = 'FOREIGN';

/**
 * The Lua pattern for the beginning of a hold: the member, which ends with its number or is `@handed`, and the token, a
 * time in µs with 16 digits. So a field such as `page/12` is foreign data.
 */
export const HOLD_PATTERN = `^(.*[${BEFORE_NUMBER}@]%w+)${BEFORE_TOKEN}(${'%d'.repeat(16)})`;

/** `split(field)`: the member and the token of a hold, or nothing for any other field. */
export const SPLIT = lua`
local function split(field) return string.match(field or '', '${HOLD_PATTERN}$') end
`;

/** `clientOf(member)`: the client that a member belongs to. */
export const CLIENT_OF = lua`
local function clientOf(member) return string.match(member, '^(.*)${BEFORE_NUMBER}[^${BEFORE_NUMBER}]*$') or member end
`;

/** `isToken(text)`: whether a text can be a fencing token: a positive whole number that is exact in JavaScript. */
export const IS_TOKEN = lua`
local function isToken(text)
  return string.find(text, '^[1-9]%d*$') ~= nil and tonumber(text) <= ${Number.MAX_SAFE_INTEGER}
end
`;
