import { BEFORE_TOKEN, LIMIT_FIELD, UNCONFIRMED, USED_FIELD } from '../../layout.js';
import { RESERVED_SHARE_TOKENS, RESERVED_TOKENS } from '../../lock-store.js';
import { acquireScript } from './acquire.js';
import { claimScript } from './claim.js';
import { defineBatch } from './define-batch.js';
import { finishScript } from './finish.js';
import { SET_EXPIRY } from './fragments/holds.js';
import { NAME_OF } from './fragments/shares.js';
import { COUNT, HIGHEST_ISSUED } from './fragments/tokens.js';
import { releaseScript } from './release.js';
import { renewScript } from './renew.js';
import { lua } from './script.js';
import { shareAcquireScript } from './shares/acquire.js';
import { shareReleaseScript } from './shares/release.js';

/**
 * Replaces `count`: the nth number that any lock takes in a batch comes from the batch's nth range, so each lock's
 * numbers still grow. That saves a write for each acquisition, and leaves enough numbers for hand-overs at any rate. A
 * member that relies on reserved numbers skips the ranges that have too few. A lock whose reply has named the highest
 * number skips all ranges so far, or its waiter would take a later grant for stale.
 */
const SHARED_RANGES = lua`${COUNT}${HIGHEST_ISSUED}
local readHighest, newRange, ranges, sizes, rationed, taken = highestIssued, count, {}, {}, {}, {}
local function count(reserved, member)
  local nth = (taken[KEYS[lock]] or 0) + 1
  while ranges[nth] and (sizes[nth] < reserved or (rationed[nth] and not acceptsRationing(member))) do nth = nth + 1 end
  if not ranges[nth] then
    sizes[nth] = math.max(reserved, ${RESERVED_TOKENS})
    ranges[nth] = newRange(sizes[nth], member)
    rationed[nth] = tonumber(ranges[nth]) % 2 == 1 and acceptsRationing(member)
  end
  taken[KEYS[lock]] = nth
  return ranges[nth]
end
local function highestIssued()
  taken[KEYS[lock]] = #ranges
  return readHighest()
end
`;

/** Acquires a group's locks if all are free, with half the commands. */
const ACQUIRE_FREE = lua`${SET_EXPIRY}
if now > tonumber(ARGV[3]) or redis.call('EXISTS', unpack(keys, 2 * first - 1, 2 * last)) > 0 then return end
local ends = text(math.floor(now / 1000) + ARGV[2])
for i = first, last do
  KEYS[lock] = keys[2 * i - 1]
  if taken[KEYS[lock]] then return end
  local token = count(${RESERVED_TOKENS}, args[offset + i])
  redis.call('HSET', KEYS[lock], args[offset + i] .. '${BEFORE_TOKEN}' .. token, ends)
  setExpiry(ARGV[2])
  answers[i] = token
end
`;

/** The same for calls that have no stored result. */
const CLAIM_NEW = lua`
if redis.call('EXISTS', unpack(keys, extraOffset + first, extraOffset + last)) > 0 then return end
${ACQUIRE_FREE}`;

/** Releases a group's locks if none has waiters or joined holders. */
const RELEASE_UNWANTED = lua`
if ARGV[3] ~= '0' or ARGV[4] then return end
-- If each lock exists, this many keys mean that there is no queue.
if redis.call('EXISTS', unpack(keys, 2 * first - 1, 2 * last)) ~= last - first + 1 then return end
local locks, seen, token = {}, {}, '${BEFORE_TOKEN}' .. ARGV[2]
for i = first, last do
  local lock = keys[2 * i - 1]
  local fields = redis.call('HKEYS', lock)
  if seen[lock] or fields[2] or fields[1] ~= args[offset + i] .. token then return end
  locks[i - first + 1], seen[lock] = lock, true
end
redis.call('DEL', unpack(locks))
for i = first, last do answers[i] = 'released' end
`;

/** Acquires permits of a group's locks if nobody holds or wants any of them. */
const ACQUIRE_FREE_SHARES = lua`${NAME_OF}
if now > tonumber(ARGV[3]) or tonumber(ARGV[4]) > tonumber(ARGV[5]) then return end
if redis.call('EXISTS', unpack(keys, 2 * first - 1, 2 * last)) > 0 then return end
if redis.call('EXISTS', unpack(keys, extraOffset + first, extraOffset + last)) > 0 then return end
local lease, permits, limit = ARGV[2], ARGV[4], ARGV[5]
local ends, suffix = text(math.floor(now / 1000) + lease), nameOf('', permits)
for i = first, last do
  local member, set, members = args[offset + i], keys[2 * i - 1], keys[extraOffset + i]
  KEYS[lock] = set
  if taken[set] then return end
  local token = count(${RESERVED_SHARE_TOKENS}, member)
  local name = member .. '${BEFORE_TOKEN}' .. token .. suffix
  redis.call('ZADD', set, ends, name)
  redis.call('PEXPIRE', set, lease)
  redis.call('HSET', members, member, name, '${USED_FIELD}', permits, '${LIMIT_FIELD}', limit)
  redis.call('PEXPIRE', members, lease)
  answers[i] = token
end
`;

/** Releases a group's permits if their locks have no waiters and no other holders. */
const RELEASE_UNWANTED_SHARES = lua`${NAME_OF}
if ARGV[4] ~= '0' or redis.call('EXISTS', unpack(keys, 2 * first - 1, 2 * last)) ~= last - first + 1 then return end
local ended, seen, suffix, nowMs = {}, {}, nameOf('${BEFORE_TOKEN}' .. ARGV[2], ARGV[3]), math.floor(now / 1000)
for i = first, last do
  local member, set, members = args[offset + i], keys[2 * i - 1], keys[extraOffset + i]
  local name, holders = member .. suffix, redis.call('ZRANGE', set, '0', '1', 'WITHSCORES')
  if seen[set] or holders[3] or holders[1] ~= name or tonumber(holders[2]) <= nowMs + ${UNCONFIRMED} then return end
  if redis.call('HGET', members, member) ~= name then return end
  ended[#ended + 1], ended[#ended + 2], seen[set] = set, members, true
end
redis.call('DEL', unpack(ended))
for i = first, last do answers[i] = 'released' end
`;

/**
 * Runs calls of acquire, release, renew, claim, finish, share-acquire and share-release in order, with one reading of
 * the clock. Different locks may get the same token. Not for a sharded server, where the locks are in different slots.
 *
 * KEYS  the lock and the queue of each call, then the fence, then the `answer` or `members` of each call that has one
 * ARGV  for each group of calls that differ only in their lock and first argument: the script's name, the number of
 *       calls, the number of arguments of one call, the arguments from the second on, and each call's first argument
 * Reply: for each call, the reply of its script, or 'error' and the message
 */
export const batchScript = defineBatch(
  [acquireScript, releaseScript, renewScript, claimScript, finishScript, shareAcquireScript, shareReleaseScript],
  SHARED_RANGES,
  {
    acquire: ACQUIRE_FREE,
    claim: CLAIM_NEW,
    release: RELEASE_UNWANTED,
    'share-acquire': ACQUIRE_FREE_SHARES,
    'share-release': RELEASE_UNWANTED_SHARES,
  },
);
