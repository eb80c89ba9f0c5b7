import { createHash } from 'node:crypto';

/** Scripts run in Lua 5.1 and 5.4, which has moved this function. */
const UNPACK = 'local unpack = table.unpack or unpack\n';

/** A Lua script with its digest. `Args` is the tuple that its ARGV takes, and `read` parses its raw reply. */
export interface Script<Args extends readonly unknown[], Reply> {
  /** The script's name in metrics and in docs/internals/protocol.md. */
  readonly name: string;
  /** The names of its KEYS, in order. */
  readonly keys: readonly string[];
  /** The fragments that `lua` was composed of. */
  readonly source: Lua;
  readonly lua: string;
  readonly sha: string;
  readonly read: (raw: unknown, args: Args) => Reply;
  /** The reply to use if foreign data has replaced the lock. If absent, foreign data is an error. */
  readonly gone?: Reply;
  /** Carries the type; never set. */
  readonly args?: Args;
}

/** A fragment of Lua, with the fragments that it includes. */
export interface Lua {
  readonly parts: readonly (string | Lua)[];
}

/**
 * Defines a fragment of Lua, which may include others by interpolation. Each fragment is inserted once per script,
 * where it is first included, after the fragments that it needs. So a script can return early before it includes the
 * rest. Refer to keys by name: `KEYS[queue]`.
 */
export function lua(texts: TemplateStringsArray, ...values: readonly (string | number | Lua)[]): Lua {
  const parts = texts.flatMap((text, index) => {
    const value = values[index] ?? '';
    return [text, typeof value === 'object' ? value : String(value)];
  });
  return { parts };
}

/**
 * Composes the text of a script from its fragments.
 * @param keys the names of its KEYS.
 * @param outer the Lua around the script, whose fragments it can use without repeating them.
 * @throws Error if a fragment uses a key that the script doesn't have, or is inserted inside a block, where its
 * definitions would end with the block.
 */
export function compose(keys: readonly string[], script: Lua, outer?: Lua): string {
  const present = new Set<Lua>();
  let text = '';
  const add = (part: string | Lua): void => {
    if (typeof part === 'string') text += part;
    else if (!present.has(part)) {
      if (text !== '' && !text.endsWith('\n'))
        throw new Error(`A Lua fragment must start on its own line, not after "${text.slice(-40)}".`);
      present.add(part);
      part.parts.forEach(add);
    }
  };
  if (outer) add(outer);
  text = '';
  add(script);
  return text.replace(/\bKEYS\[([a-z]\w*)\]/g, (used, name: string) => {
    if (!keys.includes(name)) throw new Error(`A script has the KEYS ${keys.join(', ')}, but uses ${used}.`);
    return `KEYS[${keys.indexOf(name) + 1}]`;
  });
}

/**
 * Defines a script.
 * @param name its name in metrics and in docs/internals/protocol.md.
 * @param keys the names of its KEYS; see {@link compose}.
 * @param gone see {@link Script.gone}: for scripts that work on a held lock.
 */
export function defineScript<Args extends readonly unknown[], Raw, Reply>(
  name: string,
  keys: readonly string[],
  source: Lua,
  read: (raw: Raw, args: Args) => Reply,
  gone?: Reply,
): Script<Args, Reply> {
  const composed = compose(keys, source);
  const text = /\bunpack\(/.test(composed) ? UNPACK + composed : composed;
  const sha = sha1(text);
  return {
    name,
    keys,
    source,
    lua: text,
    sha,
    read: read as (raw: unknown, args: Args) => Reply,
    ...(gone === undefined ? {} : { gone }),
  };
}

/** The digest by which Redis knows a script. */
export function sha1(text: string): string {
  return createHash('sha1').update(text).digest('hex');
}
