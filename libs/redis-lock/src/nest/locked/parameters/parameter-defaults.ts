// With `@Locked('sync:<region?>')` on `sync(region = 'eu')`, the calls `sync()` and `sync('eu')` do the same work under
// two keys, because the key is built before the default applies. These functions find such a default and word the advice.
import { inspect } from 'node:util';
import { FORMATS, type KeyTemplate, type Placeholder } from '../../../client/key/key-template.js';
import { LockKey } from '../../../client/key/lock-key.js';
import { locateArgument, type DefaultValue, type Parameter } from './parse-parameters.js';

/** The method's default for the value of a placeholder. A template never sees it, because it reads the arguments. */
export function defaultOf({ root, path }: Placeholder, parameters: readonly Parameter[]): DefaultValue | undefined {
  const found = locateArgument(root, parameters);
  return found && parameters[found.position]?.defaultAt?.(found.property ? [found.property, ...path] : path);
}

/** Names a default that the key can't see, and offers a key function to paste if one can stand in for all the keys. */
export function defaultAdvice(
  { source }: DefaultValue,
  keys: readonly (KeyTemplate | LockKey)[],
  parameters: readonly Parameter[],
): string {
  const what = `A template can't see the default ${source}. Pass the value in every call and remove the default, or use`;
  // Other defaults may read `this`, or differ each time, and `lockKey` has no optional values.
  const canPaste = keys
    .flatMap((key) => (key instanceof LockKey ? [] : key.placeholders))
    .every((placeholder) => defaultOf(placeholder, parameters)?.isLiteral ?? !placeholder.isOptional);
  if (!canPaste) return `${what} a key function that has the same default.`;
  const all = keys.map((key) => (key instanceof LockKey ? inspect(key.text) : toLockKey(key, parameters))).join(', ');
  return `${what} this key function: (...args: any[]) => ${keys.length > 1 ? `[${all}]` : all}`;
}

function toLockKey({ literals, placeholders }: KeyTemplate, parameters: readonly Parameter[]): string {
  const values = placeholders.map((placeholder) => {
    const { position, property, rest } = locateArgument(placeholder.root, parameters) ?? {};
    const root = rest ? `args.slice(${position})` : `args[${position}]`;
    const names = property ? [property, ...placeholder.path] : placeholder.path;
    const path = names.map((name) => (/^[a-z_]\w*$/i.test(name) ? `?.${name}` : `?.['${name}']`));
    const fallback = defaultOf(placeholder, parameters);
    const value = root + path.join('') + (fallback ? ` ?? ${fallback.source}` : '');
    return `\${${placeholder.type === 'plain' ? value : FORMATS[placeholder.type].toCode(value)}}`;
  });
  return `lockKey\`${literals.map((text, at) => text.replace(/[\\`]|\$(?=\{)/g, '\\$&') + (values[at] ?? '')).join('')}\``;
}
