import { createHash } from 'node:crypto';

/** Scripts run in Lua 5.1 and 5.4, which has moved this function. */
const UNPACK = 'local unpack = table.unpack or unpack\n';

/** A Lua script with its digest. `Args` is the tuple that its ARGV takes, and `read` turns its answer into a reply. */
export interface Script<Args extends readonly unknown[], Reply> {
  /** What metrics call it. */
  readonly name: string;
  /** The names of its KEYS, in order. */
  readonly keys: readonly string[];
  /** The pieces that `lua` was put together from. */
  readonly source: Lua;
  readonly lua: string;
  readonly sha: string;
  readonly read: (raw: unknown, args: Args) => Reply;
  /** The reply if something else is stored in place of the lock. If absent, that is an error. */
  readonly gone?: Reply;
  /** Carries the type; never set. */
  readonly args?: Args;
}

/** A piece of Lua, and the pieces that it needs. */
export interface Lua {
  readonly parts: readonly (string | Lua)[];
}

/**
 * Defines a piece of Lua, which may name others. Each piece is inserted where it is first named, after the pieces that
 * it needs, and only once per script. So a script can return early before it names the rest. Keys go by their names:
 * `KEYS[queue]`.
 */
export function lua(texts: TemplateStringsArray, ...values: readonly (string | number | Lua)[]): Lua {
  const parts = texts.flatMap((text, index) => {
    const value = values[index] ?? '';
    return [text, typeof value === 'object' ? value : String(value)];
  });
  return { parts };
}

/**
 * Puts a script together.
 * @param keys the names of its KEYS.
 * @param outer the Lua around it, whose pieces it can use without repeating them.
 * @throws Error if a piece uses a key that the script doesn't have, or is inserted inside a block, where its
 * definitions would end with the block.
 */
export function compose(keys: readonly string[], script: Lua, outer?: Lua): string {
  const present = new Set<Lua>();
  let text = '';
  const add = (part: string | Lua): void => {
    if (typeof part === 'string') text += part;
    else if (!present.has(part)) {
      if (text !== '' && !text.endsWith('\n')) throw new Error(`A piece of Lua stands behind "${text.slice(-40)}".`);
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
 * @param name what metrics call it.
 * @param keys the names of its KEYS; see {@link compose}.
 * @param gone see {@link Script.gone}: for scripts about a lock that somebody holds.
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

/** The name by which Redis knows a script. */
export function sha1(text: string): string {
  return createHash('sha1').update(text).digest('hex');
}
