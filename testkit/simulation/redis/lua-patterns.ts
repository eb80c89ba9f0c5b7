/** The regular expression for each Lua character class, such as `%d`, as written inside a set. */
const CLASSES = { d: '0-9', D: '\\D', w: 'a-zA-Z0-9', s: '\\s' };

/**
 * Converts a Lua pattern to a regular expression. Supports only the syntax that the scripts use.
 *
 * @throws if the pattern uses anything else
 */
export function regExpOf(pattern: string) {
  let source = '';
  for (let rest = pattern; rest !== '';) {
    const frontier = /^%f\[%D\]/.exec(rest);
    const [item = ''] = frontier ?? /^(?:%.|\[\^?(?:%.|[^\]%])+\]|.)/s.exec(rest) ?? [];
    rest = rest.slice(item.length);
    if (frontier) source += '(?<=[0-9])(?![0-9])';
    else if ('()^$'.includes(item)) source += item;
    else {
      const [quantifier = ''] = /^[*+?-]/.exec(rest) ?? [];
      rest = rest.slice(quantifier.length);
      source += single(item) + (quantifier === '-' ? '*?' : quantifier);
    }
  }
  return new RegExp(source, 's');
}

/** @param item one character, class or set */
function single(item: string) {
  if (item === '.') return '.';
  const [, not = '', inside = ''] = /^\[(\^?)(.*)\]$/s.exec(item) ?? [];
  const set = inside || item;
  const members = set.replace(/%(.)|[\\\]^]/gs, (all, letter: string | undefined) => {
    if (letter === undefined) return `\\${all}`;
    if (letter in CLASSES) return CLASSES[letter as keyof typeof CLASSES];
    if (/\w/.test(letter)) throw new TypeError(`No script has used %${letter} in a pattern so far.`);
    return `\\${letter}`;
  });
  return `[${not}${members}]`;
}
