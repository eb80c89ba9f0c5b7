import { BEFORE_TOKEN } from '../../layout.js';
import { RESERVED_TOKENS } from '../../lock-store.js';
import { acquireScript } from './acquire.js';
import { claimScript } from './claim.js';
import { defineBatch } from './define-batch.js';
import { finishScript } from './finish.js';
import { OWN } from './fragments/holds.js';
import { RENEW } from './fragments/renewal.js';
import { COUNT } from './fragments/tokens.js';
import { releaseScript } from './release.js';
import { renewScript } from './renew.js';
import { lua } from './script.js';

/**
 * Replaces `count`: the nth number that any lock takes in a batch comes from the batch's nth range, so each lock's
 * numbers still grow. That saves a write for each acquisition, and leaves enough numbers for hand-overs at any rate. A
 * member that relies on reserved numbers skips the ranges that have none.
 */
const SHARED_RANGES = lua`${COUNT}
local newRange, ranges, rationed, taken = count, {}, {}, {}
local function count(_, member)
  local nth = (taken[KEYS[lock]] or 0) + 1
  while rationed[nth] and not acceptsRationing(member) do nth = nth + 1 end
  if not ranges[nth] then
    ranges[nth] = newRange(${RESERVED_TOKENS}, member)
    rationed[nth] = tonumber(ranges[nth]) % 2 == 1 and acceptsRationing(member)
  end
  taken[KEYS[lock]] = nth
  return ranges[nth]
end
`;

/** Acquires free locks, and releases locks that have no waiters and no joined holders, with half the commands. */
const SHORTCUTS = lua`${OWN}
local function acquireFree(first, last, offset)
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
end
local function releaseUnwanted(first, last, offset)
  if ARGV[3] ~= '0' or ARGV[4] then return end
  -- If each lock exists, this many keys mean that there is no queue.
  if redis.call('EXISTS', unpack(keys, 2 * first - 1, 2 * last)) ~= last - first + 1 then return end
  local locks, seen = {}, {}
  for i = first, last do
    local lock = keys[2 * i - 1]
    local fields = redis.call('HKEYS', lock)
    if seen[lock] or fields[2] or fields[1] ~= args[offset + i] .. '${BEFORE_TOKEN}' .. ARGV[2] then return end
    locks[i - first + 1], seen[lock] = lock, true
  end
  redis.call('DEL', unpack(locks))
  for i = first, last do answers[i] = 'released' end
end
local function claimNew(first, last, offset)
  if redis.call('EXISTS', unpack(keys, answerOffset + first, answerOffset + last)) == 0 then acquireFree(first, last, offset) end
end
shortcuts['acquire'], shortcuts['release'], shortcuts['claim'] = acquireFree, releaseUnwanted, claimNew
`;

/**
 * Runs calls of acquire, release, renew, claim and finish in order, with one reading of the clock. Different locks may
 * get the same token. Not for a sharded server, where the locks are in different slots.
 *
 * KEYS  the lock and the queue of each call, then the fence, then the result's key of each claim and finish
 * ARGV  for each group of calls that differ only in their lock and first argument: the script's name, the number of
 *       calls, the number of arguments of one call, the arguments from the second on, and each call's first argument
 * Reply: for each call, the reply of its script, or 'error' and the message
 */
export const batchScript = defineBatch(
  [acquireScript, releaseScript, renewScript, claimScript, finishScript],
  lua`${SHARED_RANGES}${SHORTCUTS}${RENEW}`,
);
