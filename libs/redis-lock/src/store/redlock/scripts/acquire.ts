import { RESERVED_TOKENS, type HeldReply } from '../../lock-store.js';
import { BEFORE_TOKEN, NOT_ACCEPTED } from '../../layout.js';
import { CLOCK } from '../../redis/scripts/fragments/clock.js';
import { SET_EXPIRY } from '../../redis/scripts/fragments/holds.js';
import { FOREIGN, SPLIT } from '../../redis/scripts/fragments/names.js';
import { HAS_QUEUE, QUEUE_MS } from '../../redis/scripts/fragments/queue.js';
import { HIGHEST_TOKEN } from '../../redis/scripts/fragments/tokens.js';
import { parseHeld } from '../../redis/scripts/replies.js';
import { defineScript, lua } from '../../redis/scripts/script.js';
import { HOLDER } from './holder.js';

type RawAcquire =
  | number
  | [status: 'own', token: string, fence: string, agreed: 0 | 1]
  | [status: 'held', field: string, remainingMs: number, queued: number]
  | [status: 'late', serverTimeUs: string];

export type ServerReply =
  /**
   * The member now owns the lock here, under its proposed token. `fence` is the highest number that the server knew.
   */
  | { readonly status: 'granted'; readonly fence: number }
  /**
   * The member already owned the lock, perhaps under another token. `agreed`: the server accepted that token, or the
   * token was written back.
   */
  | { readonly status: 'own'; readonly token: number; readonly fence: number; readonly agreed: boolean }
  | HeldReply
  /** The command arrived after its deadline, and did nothing. */
  | { readonly status: 'late'; readonly serverTimeUs: number };

/**
 * Makes a member the owner of a lock that is free on this server, under the token that it proposes. An owner that
 * acquires again gets the same token. If the server doesn't accept the token, it marks the expiry of the hold. A
 * waiting member is recorded, so that a release can wake it.
 *
 * ARGV[1]  the member
 * ARGV[2]  the proposed token
 * ARGV[3]  the lease, in ms
 * ARGV[4]  the deadline, in µs of the server's clock
 * ARGV[5]  only if the member waits: any value
 *
 * Reply: one of
 * - the previous value of the token counter, if the member has just become the owner
 * - 'own', its token, the counter, and 1 if the server has accepted the token, if the member already was the owner
 * - 'held', the holder's field, its remaining time in ms, and the number of waiters
 * - 'late' and the server's time in µs
 */
export const acquireScript = defineScript<
  readonly [member: string, token: string, leaseMs: string, notAfterUs: number, waits?: string],
  RawAcquire,
  ServerReply
>(
  'acquire',
  ['lock', 'queue', 'fence'],
  lua`${CLOCK}${SET_EXPIRY}
if now > tonumber(ARGV[4]) then return {'late', text(now)} end
local field = redis.call('HKEYS', KEYS[lock])[1]
if not field then
  local highest, mark = '0', ''
  if KEYS[fence] then
    local reserved = ARGV[2] + ${RESERVED_TOKENS}
    highest = redis.call('SET', KEYS[fence], text(reserved), 'KEEPTTL', 'GET') or '0'
    local number = tonumber(highest)
    if not number or not (number < tonumber(ARGV[2])) then
      if not number or not (number <= ${HIGHEST_TOKEN}) then
        redis.call('SET', KEYS[fence], highest, 'KEEPTTL')
        error('${FOREIGN} KEYS[fence]')
      end
      mark = '${NOT_ACCEPTED}'
      if number > reserved then redis.call('SET', KEYS[fence], highest, 'KEEPTTL') end
    end
  end
  redis.call('HSET', KEYS[lock], ARGV[1] .. '${BEFORE_TOKEN}' .. ARGV[2], mark .. text(math.floor(now / 1000) + ARGV[3]))
  setExpiry(ARGV[3])
  return tonumber(highest)
end
${SPLIT}${HOLDER}${HAS_QUEUE}
local owner, token = split(field)
if owner == ARGV[1] then
  local agreed = string.sub(redis.call('HGET', KEYS[lock], field), 1, 1) == '${NOT_ACCEPTED}' and 0 or 1
  return {'own', token, KEYS[fence] and redis.call('GET', KEYS[fence]) or '0', agreed}
end
local left = remainingMs(field, owner)
if ARGV[5] then
  -- Fails if the key of the queue has foreign data.
  hasQueue()
  redis.call('ZADD', KEYS[queue], 'NX', ARGV[2], ARGV[1])
  redis.call('PEXPIRE', KEYS[queue], ${QUEUE_MS})
end
return held(field, owner, left)
`,
  (reply) => {
    if (typeof reply === 'number') return { status: 'granted', fence: reply };
    if (reply[0] === 'held') return parseHeld(reply);
    if (reply[0] === 'late') return { status: 'late', serverTimeUs: Number(reply[1]) };
    return { status: 'own', token: Number(reply[1]), fence: Number(reply[2]), agreed: reply[3] === 1 };
  },
);
