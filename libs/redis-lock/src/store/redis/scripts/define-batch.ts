import { compose, defineScript, lua, type Lua, type Script } from './script.js';

/** Any script, for code that only passes its arguments and its reply on. */
export type AnyScript = Pick<Script<never, unknown>, 'name' | 'keys' | 'source'>;

/** A script that runs calls of other scripts. Its reply has each call's raw reply, or its error. */
export interface BatchScript<Args extends readonly unknown[]> extends Script<Args, readonly unknown[]> {
  /** The scripts that it can run. */
  readonly scripts: readonly AnyScript[];
}

/** The KEYS that every call sees in a batch. */
const CALL_KEYS = ['lock', 'queue', 'fence'];

/** The name of the key that a script needs besides those, if any. It's always its last. */
export function extraKeyOf({ keys }: Pick<AnyScript, 'keys'>): string | undefined {
  const last = keys.at(-1);
  return last === 'answer' || last === 'members' ? last : undefined;
}

/**
 * Builds a batch from the source of its scripts, so that a call does the same in a batch as alone. Each sees its own
 * KEYS and ARGV, and fails without the others. Calls come in groups that differ only in their lock and first argument.
 * @param scripts their KEYS must begin with `lock`, and may go on with `queue`, `fence` and an extra key, in that order.
 * @param shared fragments that run once for the whole batch, and are left out of the scripts.
 * @param shortcuts by a script's name, Lua that handles a group's calls, `first` to `last`, more cheaply. It may return
 * at any call, and leave the rest to the script. The first argument of call i is `args[offset + i]`, and the others are
 * in ARGV. Its extra key is `keys[extraOffset + i]`.
 */
export function defineBatch(
  scripts: readonly AnyScript[],
  shared: Lua,
  shortcuts: Readonly<Record<string, Lua>> = {},
): BatchScript<readonly [script: string, callCount: number, argCount: number, ...args: unknown[]]> {
  // Redis creates a function each time it passes its definition, so only the group's own is on its way.
  const define = (name: string, body: Lua, then: string, extraKey = ''): string => `if name == '${name}' then
local function run()
${compose([...CALL_KEYS, extraKey], body, shared)}
end
${then}
end`;
  const tryShortcut = Object.entries(shortcuts).map(([name, body]) => define(name, body, 'pcall(run)'));
  const findScript = scripts.map((each) => define(each.name, each.source, 'script = run', extraKeyOf(each)));
  const withExtraKey = scripts.filter((each) => extraKeyOf(each)).map(({ name }) => `name == '${name}'`);
  const passExtraKey = withExtraKey.length > 0 ? '\n    KEYS[4] = keys[extraOffset + i]' : '';
  const source = lua`
local keys, args = KEYS, ARGV
local calls, at = 0, 1
while args[at] do calls, at = calls + args[at + 1], at + 2 + args[at + 1] + args[at + 2] end
local KEYS, ARGV, extraOffset = {'', '', keys[2 * calls + 1]}, {}, 2 * calls + 1
local answers = {}
${shared}
local first, at = 1, 1
while first <= calls do
  local name, last, firstArgs = args[at], first + args[at + 1] - 1, at + 2 + args[at + 2]
  local offset = firstArgs - first
  ARGV = {unpack(args, at + 2, firstArgs - 1)}
${tryShortcut.join('\n')}
  local script
  if #answers < last then
${findScript.join('\n')}
  end
  for i = #answers + 1, last do
    KEYS[lock], KEYS[queue], ARGV[1] = keys[2 * i - 1], keys[2 * i], args[offset + i]${passExtraKey}
    local ok, answer = pcall(script)
    if not ok then answer = {'error', type(answer) == 'table' and answer.err or answer} end
    answers[i] = answer
  end
  if not (${withExtraKey.join(' or ') || 'false'}) then extraOffset = extraOffset - (last - first + 1) end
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
