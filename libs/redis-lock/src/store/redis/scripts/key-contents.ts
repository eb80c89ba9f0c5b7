import { BEFORE_PERMITS, HOLDS_FIELD, COOLDOWN_FIELD, UNTIL_FIELD } from '../../layout.js';
import { IS_TOKEN, SPLIT } from './fragments/names.js';
import { defineScript, lua } from './script.js';

/** The type of a Redis key. `other` is a list, a set or a stream, and '' means that the key doesn't exist. */
export type KeyType = 'hash' | 'zset' | 'string' | 'other' | '';

/**
 * The contents of one key: its type; one of its fields or members, preferably one that no lock has; its remaining time
 * in ms, or -1 without an expiry; and whether it's ours, that is, a lock with an expiry or a fencing token.
 */
export type KeyContents = readonly [kind: KeyType, field: string, lasts: number, isOurs: 0 | 1];

/**
 * Describes the contents of some keys, to explain why a script failed on foreign data. It changes nothing, and uses
 * only commands that the other scripts use too. Its KEYS are those of the script that failed.
 *
 * Reply: for each key its type (hash, zset, string, other, or '' if it doesn't exist), one of its fields or members,
 *        its remaining time in ms or -1, and 1 if it's a lock or a token
 */
export const lookScript = defineScript<readonly [], readonly KeyContents[], readonly KeyContents[]>(
  'look',
  [],
  lua`${SPLIT}${IS_TOKEN}
local function isHold(name) return name == '${COOLDOWN_FIELD}' or split(string.match(name, '^(.-)%${BEFORE_PERMITS}%d+$') or name) end
local function isMark(key, field)
  return (field == '${UNTIL_FIELD}' or field == '${HOLDS_FIELD}') and tonumber(redis.call('HGET', key, field))
end
local function search(key, names, isHash)
  local isHeld = false
  for _, name in ipairs(names) do
    if isHold(name) then isHeld = true elseif not (isHash and isMark(key, name)) then return name, false end
  end
  return names[1], isHeld and redis.call('PTTL', key) ~= -1
end
local function checked(reply)
  if type(reply) == 'table' and reply.err and not string.find(reply.err, 'WRONGTYPE') then error(reply.err) end
  return reply
end
local function find(key)
  if redis.call('EXISTS', key) == 0 then return '', '', false end
  local fields = checked(redis.pcall('HKEYS', key))
  if not fields.err then return 'hash', search(key, fields, true) end
  local members = checked(redis.pcall('ZRANGE', key, 0, -1))
  if not members.err then return 'zset', search(key, members, false) end
  local text = checked(redis.pcall('GET', key))
  if type(text) ~= 'string' then return 'other', '', false end
  return 'string', '', isToken(text)
end
local found = {}
for index, key in ipairs(KEYS) do
  local kind, field, isOurs = find(key)
  found[index] = {kind, isHold(field) and field or string.sub(field, 1, 60), redis.call('PTTL', key), isOurs and 1 or 0}
end
return found
`,
  (contents) => contents,
);
