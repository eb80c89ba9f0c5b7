import { FOREIGN } from './fragments/names.js';
import { defineScript, lua } from './script.js';

/** `answer`: the stored result, or false. A result always has an expiry. */
export const READ_RESULT = lua`
local answer = redis.call('GET', KEYS[answer])
if answer and redis.call('PTTL', KEYS[answer]) == -1 then error('${FOREIGN} KEYS[answer]') end
`;

/**
 * Returns the stored result of an idempotent call. A result always has an expiry.
 *
 * Reply: the text, or nil
 */
export const readResultScript = defineScript<readonly [], string | null, string | undefined>(
  'read-result',
  ['answer'],
  lua`${READ_RESULT}return answer
`,
  (reply) => reply ?? undefined,
);
