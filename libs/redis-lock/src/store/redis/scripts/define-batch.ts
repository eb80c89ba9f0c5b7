import { compose, defineScript, lua, type Lua, type Script } from './script.js';

/** Any script, for code that only passes its arguments and its reply on. */
export type AnyScript = Pick<Script<never, unknown>, 'name' | 'keys' | 'source'>;

/** A script that runs calls of other scripts. Its reply has each call's raw reply, or its error. */
export interface BatchScript<Args extends readonly unknown[]> extends Script<Args, readonly unknown[]> {
  /** The scripts that it can run. */
  readonly scripts: readonly AnyScript[];
}

/** The KEYS that a call sees in a batch. */
const CALL_KEYS = ['lock', 'queue', 'fence', 'answer'];

/**
 * Builds a batch from the source of its scripts, so that a call does the same in a batch as alone. Each sees its own
 * KEYS and ARGV, and fails without the others. Calls come in groups that differ only in their lock and first argument.
 * @param scripts their KEYS must begin with `lock`, and may go on with `queue`, `fence` and `answer`, in that order.
 * @param shared fragments that run once for the whole batch, and are left out of the scripts. They may set
 * `shortcuts[name]` to a function `(first, last, offset)` that handles a group's calls more cheaply, from the first on,
 * and leaves the rest to the script. The first argument of call i is `args[offset + i]`, and the others are in ARGV. Its
 * `answer` is `keys[answerOffset + i]`.
 */
export function defineBatch(
  scripts: readonly AnyScript[],
  shared: Lua,
): BatchScript<readonly [script: string, callCount: number, argCount: number, ...args: unknown[]]> {
  const functions = scripts.map(
    ({ name, keys, source }) => `local function script()
${compose(CALL_KEYS, source, shared)}
end
scripts['${name}'], hasAnswer['${name}'] = script, ${keys.includes('answer')}`,
  );
  const passAnswer = scripts.some(({ keys }) => keys.includes('answer'))
    ? '\n    KEYS[4] = keys[answerOffset + i]'
    : '';
  const source = lua`
local keys, args = KEYS, ARGV
local calls, at = 0, 1
while args[at] do calls, at = calls + args[at + 1], at + 2 + args[at + 1] + args[at + 2] end
local KEYS, ARGV, answerOffset = {'', '', keys[2 * calls + 1]}, {}, 2 * calls + 1
local scripts, shortcuts, answers, hasAnswer = {}, {}, {}, {}
${shared}
${functions.join('\n')}
local first, at = 1, 1
while first <= calls do
  local name, last, firstArgs = args[at], first + args[at + 1] - 1, at + 2 + args[at + 2]
  local offset = firstArgs - first
  ARGV = {unpack(args, at + 2, firstArgs - 1)}
  if shortcuts[name] then pcall(shortcuts[name], first, last, offset) end
  for i = #answers + 1, last do
    KEYS[lock], KEYS[queue], ARGV[1] = keys[2 * i - 1], keys[2 * i], args[offset + i]${passAnswer}
    local ok, answer = pcall(scripts[name])
    if not ok then answer = {'error', type(answer) == 'table' and answer.err or answer} end
    answers[i] = answer
  end
  if not hasAnswer[name] then answerOffset = answerOffset - (last - first + 1) end
  first, at = last + 1, offset + last + 1
end
return answers
`;
  const read = (replies: readonly unknown[]): unknown[] => replies.map(toReplyOrError);
  return { ...defineScript('batch', ['lock', 'queue', 'fence'], source, read), scripts };
}

function toReplyOrError(reply: unknown): unknown {
  if (!Array.isArray(reply) || reply[0] !== 'error') return reply;
  const message = String(reply[1]).trim();
  // Redis adds this code to an error that has none, unless the script catches it.
  return new Error(/^[A-Z]+ /.test(message) ? message : `ERR ${message}`);
}
