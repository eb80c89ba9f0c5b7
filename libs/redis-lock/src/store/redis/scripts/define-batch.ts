import { compose, defineScript, lua, type Lua, type Script } from './script.js';

/** Any script, for code that only passes its arguments and its reply on. */
export type AnyScript = Pick<Script<never, unknown>, 'name' | 'keys' | 'source'>;

/** A script that runs calls of other scripts. Its reply has each call's raw reply, or its error. */
export interface BatchScript<Args extends readonly unknown[]> extends Script<Args, readonly unknown[]> {
  /** The scripts that it can run. */
  readonly scripts: readonly AnyScript[];
}

/**
 * Builds a batch from the source of its scripts, so that a call does the same in a batch as alone. Each sees its own
 * KEYS and ARGV, and fails without the others. Calls come in groups that differ only in their lock and first argument.
 * @param scripts their KEYS must be `lock`, `queue` and `fence`, or the first of these.
 * @param shared fragments that run once for the whole batch, and are left out of the scripts. They may set
 * `shortcuts[name]` to a function `(first, last, offset)` that handles a group's calls more cheaply, from the first on,
 * and leaves the rest to the script. The first argument of call i is `args[offset + i]`, and the others are in ARGV.
 */
export function defineBatch(
  scripts: readonly AnyScript[],
  shared: Lua,
): BatchScript<readonly [script: string, callCount: number, argCount: number, ...args: unknown[]]> {
  const functions = scripts.map(
    ({ name, keys, source }) => `local function script()
${compose(keys, source, shared)}
end
scripts['${name}'] = script`,
  );
  const source = lua`
local keys, args = KEYS, ARGV
local calls = math.floor(#keys / 2)
local KEYS, ARGV = {'', '', keys[2 * calls + 1]}, {}
local scripts, shortcuts, answers = {}, {}, {}
${shared}
${functions.join('\n')}
local first, at = 1, 1
while first <= calls do
  local name, last, firstArgs = args[at], first + args[at + 1] - 1, at + 2 + args[at + 2]
  local offset = firstArgs - first
  ARGV = {unpack(args, at + 2, firstArgs - 1)}
  if shortcuts[name] then pcall(shortcuts[name], first, last, offset) end
  for i = #answers + 1, last do
    KEYS[lock], KEYS[queue], ARGV[1] = keys[2 * i - 1], keys[2 * i], args[offset + i]
    local ok, answer = pcall(scripts[name])
    if not ok then answer = {'error', type(answer) == 'table' and answer.err or answer} end
    answers[i] = answer
  end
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
