import { defineBatch } from '../../redis/scripts/define-batch.js';
import { CLOCK } from '../../redis/scripts/fragments/clock.js';
import { SET_EXPIRY } from '../../redis/scripts/fragments/holds.js';
import { IS_QUEUE } from '../../redis/scripts/fragments/queue.js';
import { lua } from '../../redis/scripts/script.js';
import { acquireScript } from './acquire.js';
import { releaseScript } from './release.js';
import { renewScript } from './renew.js';

/**
 * Runs calls of Redlock's acquire, release and renew in order, with one reading of the clock.
 *
 * KEYS  the lock and the queue of each call, then the token counter, unless fencing is off
 * ARGV  for each group of calls that differ only in their lock and first argument: the script's name, the number of
 *       calls, the number of arguments of one call, the arguments from the second on, and each call's first argument
 * Reply: for each call, the reply of its script, or 'error' and the message
 */
export const batchScript = defineBatch(
  [acquireScript, releaseScript, renewScript],
  lua`${CLOCK}${SET_EXPIRY}${IS_QUEUE}`,
);
