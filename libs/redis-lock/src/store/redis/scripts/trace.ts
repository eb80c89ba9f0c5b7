import { defineScript, lua } from './script.js';

/**
 * Stores the trace context of a lock's holder for the waiting callers, always with an expiry. A value without an expiry
 * is foreign data, and stays as it is.
 *
 * ARGV[1]  the text
 * ARGV[2]  how long to keep it, in ms
 */
export const keepTraceScript = defineScript<readonly [text: string, keepMs: number], unknown, void>(
  'keep-trace',
  ['trace'],
  lua`
if redis.call('GET', KEYS[trace]) and redis.call('PTTL', KEYS[trace]) == -1 then return end
-- PEXPIRE goes first: a server that is out of memory lets a script continue once it has written.
redis.call('PEXPIRE', KEYS[trace], ARGV[2])
redis.call('SET', KEYS[trace], ARGV[1], 'PX', ARGV[2])
`,
  () => undefined,
);

/**
 * Returns the trace context of a lock's last holder.
 *
 * Reply: the text, or nil
 */
export const readTraceScript = defineScript<readonly [], string | null, string | undefined>(
  'read-trace',
  ['trace'],
  lua`return redis.call('GET', KEYS[trace])`,
  (text) => text ?? undefined,
);
