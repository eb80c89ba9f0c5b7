import { isPlain } from '../../../shared/type-guards.js';

/** Ordinary bodies are far shallower, and a cycle ends here too. */
const MAX_DEPTH = 32;

/** Counts values and characters. The copy and the JSON of a bulk import could exhaust the heap. */
const MAX_SIZE = 200_000;

/** Up to this many names, sorting by insertion is several times faster than `sort`. */
const FEW_NAMES = 24;

function sortedNames(value: object): string[] {
  const names = Object.keys(value);
  if (names.length > FEW_NAMES) return names.sort();
  for (let next = 1; next < names.length; next++) {
    const name = names[next] as string;
    let at = next;
    for (; at > 0 && (names[at - 1] as string) > name; at--) names[at] = names[at - 1] as string;
    names[at] = name;
  }
  return names;
}

/**
 * The JSON of a parsed body, with the fields of its objects sorted. Returns undefined if the value is very deep or large,
 * or isn't plain data.
 */
export function sortedJson(root: unknown): string | undefined {
  let size = 0;
  const fits = (more: number): boolean => (size += more) <= MAX_SIZE;
  const sorted = (value: unknown, depth: number): unknown => {
    if (typeof value === 'string') return fits(value.length) ? value : undefined;
    if (value === null || typeof value === 'number' || typeof value === 'boolean') return value;
    if (typeof value !== 'object' || depth > MAX_DEPTH) return undefined;
    if ('toJSON' in value || Symbol.toStringTag in value) return undefined;
    if (Array.isArray(value)) {
      const items: unknown[] = [];
      if (!fits(value.length)) return undefined;
      for (let at = 0; at < value.length; at++) {
        items[at] = sorted(value[at], depth + 1);
        if (items[at] === undefined) return undefined;
      }
      return items;
    }
    if (!isPlain(value)) return undefined;
    const fields: Record<string, unknown> = {};
    for (const name of sortedNames(value)) {
      // Assigning to an inherited name, such as `__proto__`, may not create a field.
      const field = fits(name.length + 1) && !(name in fields) ? sorted(value[name], depth + 1) : undefined;
      if (field === undefined) return undefined;
      fields[name] = field;
    }
    return fields;
  };
  return JSON.stringify(sorted(root, 0));
}
