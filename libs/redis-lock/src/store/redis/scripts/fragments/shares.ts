import { GRANT_CONFIRM_MS, POLL_CAP_MS, RESERVED_SHARE_TOKENS } from '../../../lock-store.js';
import { BEFORE_NUMBER, BEFORE_PERMITS, BEFORE_TOKEN, UNCONFIRMED, UNSEEN, USED_FIELD } from '../../../layout.js';
import { lua } from '../script.js';
import { CLOCK } from './clock.js';
import { LISTENERS } from './grants.js';
import { KEEP_ALIVE } from './holds.js';
import { FOREIGN, HOLD_PATTERN } from './names.js';
import { DROP_CLIENTS, ENQUEUE, QUEUE_MS } from './queue.js';
import { COUNT, HIGHEST_ISSUED } from './tokens.js';

/** `nameOf(owner, permits)`: a holder's name in the sorted set. */
export const NAME_OF = lua`
local function nameOf(owner, permits) return tonumber(permits) == 1 and owner or owner .. '${BEFORE_PERMITS}' .. permits end
`;

/**
 * Functions for the names of holders in the sorted set: `<member>/<token>`, plus `*<permits>` for more than one permit.
 * `ownerOf(name)` fails for any other name, because then the set isn't a lock. `find(owner, permits)` returns a
 * holder's name and expiry, even if its share has been reduced to one permit since.
 */
export const SHARE_NAMES = lua`${NAME_OF}
local function permitsOf(name) return tonumber(string.match(name, '%${BEFORE_PERMITS}(%d+)$') or 1) end
local function ownerOf(name)
  local member, token = string.match(name, '${HOLD_PATTERN}%f[%D]%${BEFORE_PERMITS}?%d*$')
  if not member then error('${FOREIGN} KEYS[lock]') end
  return member, token
end
local function find(owner, permits)
  local name = nameOf(owner, permits)
  local expiry = redis.call('ZSCORE', KEYS[lock], name)
  if expiry or name == owner then return name, expiry end
  return owner, redis.call('ZSCORE', KEYS[lock], owner)
end
`;

/**
 * Functions for locks with shares. Each holder has an expiry of its own, in ms of the server's clock. The expiry of an
 * unconfirmed grant ends in .5, and is the deadline for confirming it.
 *
 * - `settle()`: removes the expired holders. If a grant wasn't confirmed, its client is dead or stopped, so all its
 *   members leave the queue too. Call it first: it sets `used`, the number of taken permits.
 * - `add(name, lease, unconfirmed)`, `remove(name)`: add or remove a holder.
 * - `store(...)`: saves `used` and any further fields to the members hash, and lets the keys expire with the longest
 *   lease, but not before the queue: `settle` must still find a grant that wasn't confirmed. Call it last.
 * - `serve(member, lease)`: grants permits to the queue, in order, while there are enough. Returns the member's token
 *   if its turn came.
 * - `heldReply(…)`: builds the 'held' reply for a member that holds nothing.
 *
 * The members hash maps each holder to its name in the sorted set, and each waiter to its permits and limit.
 */
export const SHARES = lua`${CLOCK}${COUNT}${HIGHEST_ISSUED}${SHARE_NAMES}${DROP_CLIENTS}${ENQUEUE}${LISTENERS}${KEEP_ALIVE}
local nowMs = math.floor(now / 1000)
local used
local function remove(name)
  local member = ownerOf(name)
  redis.call('ZREM', KEYS[lock], name)
  redis.call('HDEL', KEYS[members], member, '${USED_FIELD}')
  used = used - permitsOf(name)
end
local function settle()
  used = tonumber(redis.call('HGET', KEYS[members], '${USED_FIELD}') or '')
  if not used then
    local field = redis.call('HKEYS', KEYS[members])[1]
    local isOurs = not field or (string.find(field, '${BEFORE_NUMBER}%d+$') and redis.call('PTTL', KEYS[members]) ~= -1)
    if not isOurs then error('${FOREIGN} KEYS[members]') end
  end
  local names
  local first = used and redis.call('ZRANGE', KEYS[lock], 0, 0)[1]
  if first then
    ownerOf(first)
  else
    used = 0
    names = redis.call('ZRANGE', KEYS[lock], 0, -1)
    if not names[1] then return end
    for _, name in ipairs(names) do used = used + (ownerOf(name) and permitsOf(name)) end
  end
  local left = redis.call('PTTL', KEYS[lock])
  if left == -1 then error('${FOREIGN} KEYS[lock]') end
  if not keepAlive(left) then used = 0 end
  if names then
    -- A renewal may leave the members hash out, so holders can outlive it. HDEL changes nothing, but a server that is
    -- out of memory lets a script continue once it has written.
    redis.call('HDEL', KEYS[members], '${USED_FIELD}')
    for _, name in ipairs(names) do redis.call('HSET', KEYS[members], ownerOf(name), name) end
    redis.call('PEXPIRE', KEYS[members], math.max(left, ${QUEUE_MS}))
  end
  local ended = redis.call('ZRANGE', KEYS[lock], '-inf', nowMs + ${UNCONFIRMED}, 'BYSCORE', 'WITHSCORES')
  local dead
  for i = 1, #ended, 2 do
    remove(ended[i])
    if string.find(ended[i + 1], '${UNCONFIRMED}', 1, true) then
      dead = dead or {}
      dead[clientOf(ownerOf(ended[i]))] = true
    end
  end
  if dead then dropClients(dead) end
end
local function add(name, lease, unconfirmed)
  redis.call('ZADD', KEYS[lock], text(nowMs + lease) .. (unconfirmed and '${UNCONFIRMED}' or ''), name)
  redis.call('HSET', KEYS[members], ownerOf(name), name)
  used = used + permitsOf(name)
end
local function wait(member, mark, arrival, permits, limit)
  local place, rejoined = enqueue(member, mark, arrival)
  redis.call('HSET', KEYS[members], member, permits .. ' ' .. limit)
  return place, rejoined
end
local function store(...)
  local last = redis.call('ZRANGE', KEYS[lock], -1, -1, 'WITHSCORES')[2]
  local isQueued = redis.call('EXISTS', KEYS[queue]) == 1
  if not last and not isQueued then return redis.call('DEL', KEYS[members]) end
  local left = last and math.ceil(last - now / 1000) or 0
  if isQueued then left = math.max(left, ${QUEUE_MS}) end
  if last then redis.call('PEXPIRE', KEYS[lock], left) end
  redis.call('HSET', KEYS[members], '${USED_FIELD}', used, ...)
  redis.call('PEXPIRE', KEYS[members], left)
end
local function own(member, permits, lease)
  local token = count(${RESERVED_SHARE_TOKENS}, member)
  add(nameOf(member .. '${BEFORE_TOKEN}' .. token, permits), lease)
  return token
end
local function serve(self, lease)
  local token
  while true do
    local head = redis.pcall('ZRANGE', KEYS[queue], 0, 0)[1]
    if not head then return token end
    local member, mark = string.match(head, '^(.-)(${UNSEEN}?)$')
    local permits, limit = string.match(redis.call('HGET', KEYS[members], member) or '', '^(%d+) (%d+)$')
    if permits and used + permits > tonumber(limit) then return token end
    if not permits and not string.find(member, '${BEFORE_NUMBER}%d+$') then return token end
    local place = redis.call('ZPOPMIN', KEYS[queue])[2]
    local inbox = inboxOf(member)
    if permits and member == self then
      token = own(member, permits, lease)
    elseif permits and (mark == '${UNSEEN}' or listeners(inbox) ~= 0) then
      local number = count(${RESERVED_SHARE_TOKENS}, member)
      local name = nameOf(member .. '${BEFORE_TOKEN}' .. number, permits)
      add(name, ${GRANT_CONFIRM_MS}, true)
      local told = redis.pcall('PUBLISH', inbox, number .. '${BEFORE_PERMITS}' .. permits .. ' ' .. member .. ' ' .. KEYS[lock])
      if type(told) == 'table' and told.err then
        remove(name)
        redis.call('HSET', KEYS[members], member, permits .. ' ' .. limit)
        redis.call('ZADD', KEYS[queue], place, head)
        redis.call('PEXPIRE', KEYS[queue], ${QUEUE_MS})
        return token
      end
    else
      redis.call('HDEL', KEYS[members], member)
    end
  end
end
local function heldReply(member, place, rejoined)
  local first = redis.call('ZRANGE', KEYS[lock], 0, 0, 'WITHSCORES')
  local left = first[1] and math.max(1, math.ceil(first[2] - now / 1000)) or ${POLL_CAP_MS}
  local held = {'held', first[1] or '', left, redis.call('ZCARD', KEYS[queue]), highestIssued()}
  if not place then return held end
  held[6], held[7], held[8] = place, rejoined, listeners(inboxOf(member))
  return held
end
`;
