import { defineScript, lua } from '../../redis/scripts/script.js';

/**
 * Removes the hold that this server granted to a failed attempt. It wakes no waiter: members that tried at the same
 * time already know when to retry.
 *
 * ARGV[1]  the owner (`<member>/<token>`)
 */
export const undoScript = defineScript<readonly [owner: string], number, void>(
  'undo',
  ['lock'],
  lua`return redis.call('HDEL', KEYS[lock], ARGV[1])`,
  () => undefined,
);
