import { DESCRIBED_WAITERS, type LockDescription } from '../../lock-store.js';
import { LIMIT_FIELD, UNSEEN } from '../../layout.js';
import { HOLDERS, IS_SHARED, SHARERS } from './fragments/descriptions.js';
import { HAS_QUEUE } from './fragments/queue.js';
import { parseHolder, parseWaiter, type RawHolder, type RawWaiter } from './replies.js';
import { defineScript, lua } from './script.js';

/** One server's description of a lock. */
export type ServerDescription = Omit<LockDescription, 'key'>;

const DESCRIBED_KEYS = ['lock', 'queue', 'members'] as const;

type RawDescription = [
  holders: RawHolder[],
  restMs: number,
  isHandedOff: 0 | 1,
  limit: string,
  queued: number,
  restingPermits: number,
  ...waiters: RawWaiter[],
];

/**
 * Returns the holders and waiters of a lock of any kind, without changing anything.
 *
 * Reply: the holders, the remaining cooldown in ms, 1 if the lock was handed off, the total number of permits or '',
 *        the number of waiters, the permits in cooldown, and the first waiters with their arrival numbers and the
 *        shares that they wait for
 */
export const describeScript = defineScript<readonly [], RawDescription, ServerDescription>(
  'describe',
  DESCRIBED_KEYS,
  lua`${HAS_QUEUE}${IS_SHARED}${HOLDERS}${SHARERS}
local isOfShares = isShared()
local found, rest, isHandedOff, resting
if isOfShares then found, rest, isHandedOff, resting = sharers() else found, rest, isHandedOff = holders() end
local limit = isOfShares and redis.call('HGET', KEYS[members], '${LIMIT_FIELD}') or ''
local answer = {found, rest, isHandedOff, limit, 0, resting or 0}
if not hasQueue() then return answer end
answer[5] = redis.call('ZCARD', KEYS[queue])
local waiting = redis.call('ZRANGE', KEYS[queue], 0, ${DESCRIBED_WAITERS - 1}, 'WITHSCORES')
for i = 1, #waiting, 2 do
  local wants = isOfShares and redis.call('HGET', KEYS[members], string.match(waiting[i], '^(.-)${UNSEEN}?$')) or ''
  answer[#answer + 1] = {waiting[i], waiting[i + 1], wants}
end
return answer
`,
  parseDescription,
);

/**
 * Like `describe`, for many locks at once. KEYS has the keys of each lock in turn.
 *
 * Reply: one description for each lock, or a string if describing it failed
 */
export const describeAllScript = defineScript<
  readonly [],
  (RawDescription | string)[],
  (ServerDescription | undefined)[]
>(
  'describe-all',
  DESCRIBED_KEYS,
  lua`
local all, answers = KEYS, {}
for first = 1, #all, ${DESCRIBED_KEYS.length} do
  local KEYS = {unpack(all, first, first + ${DESCRIBED_KEYS.length - 1})}
  local function describe()
${describeScript.lua}
  end
  local ok, answer = pcall(describe)
  answers[#answers + 1] = ok and answer or 'failed'
end
return answers
`,
  (replies) => replies.map((reply) => (typeof reply === 'string' ? undefined : parseDescription(reply))),
);

function parseDescription([
  holders,
  restMs,
  isHandedOff,
  limit,
  queued,
  restingPermits,
  ...waiters
]: RawDescription): ServerDescription {
  return {
    holders: holders.map(parseHolder),
    restMs: holders.length === 0 && restMs > 0 ? restMs : undefined,
    ...(restingPermits > 0 && { restingPermits }),
    handedOff: isHandedOff === 1,
    limit: limit === '' ? undefined : Number(limit),
    queued,
    waiters: waiters.map(parseWaiter),
  };
}
