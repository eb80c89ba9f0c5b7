import { FORMATS } from './key-template.js';

/**
 * Returns the text that belongs between `<` and `>` for a path such as `['dto', 'id']`, or undefined if no argument has
 * it.
 */
export type ResolvePath = (path: readonly string[]) => string | undefined;

const NAME = String.raw`[\p{ID_Continue}]+`;
const PATH = String.raw`${NAME}(?:\??\.${NAME}(?![\p{ID_Continue}(])|\[\d+\])*`;
/** Between brackets, a name may also have hyphens, as that of a header does. */
const INNER = String.raw` *[#$]?(${PATH}(?:-${NAME})*) *`;
/** An expression counts as the path that it starts with. */
const EXPRESSION = `${INNER}[^{}<>]*`;
/** Matches names such as `{userId}`, which are placeholders rather than hash tags. */
const ID_IN_BRACES = /^\{(?:(?:.*\P{L})?(?:id|ID|uuid)|.*\p{Ll}(?:Id|ID|Uuid))\}$/u;

/** How other libraries and languages write a value into a string. */
const SYNTAXES = {
  /** These are never meant literally. */
  certain: [String.raw`[$#%]\{${EXPRESSION}\}`, String.raw`\{\{${EXPRESSION}\}\}`, String.raw`%\(${INNER}\)[sd]`],
  /** These take the arguments in order. */
  next: [String.raw`(%[sd](?!\w)|\{\})`],
  /** These may be a hash tag or plain text, so they count only if they name an argument or an ID. */
  possible: [
    String.raw`\{${INNER}\??(?::(?:${Object.keys(FORMATS).join('|')}|[sd]))?\}`,
    String.raw`\[(?!\d)${INNER}\]`,
    String.raw`%(?!\d)${INNER}%`,
    String.raw`(?:[#@]|(?<=^|[/:]):)(?!\d)(${PATH})`,
    String.raw`\$(${PATH})`,
  ],
};

const KINDS = Object.entries(SYNTAXES).flatMap(([kind, patterns]) => patterns.map(() => kind));

/** Our own syntax comes first, so that nothing matches inside it. Each other pattern has one group. */
const ANY = new RegExp(['<<|<[^>]*>', ...Object.values(SYNTAXES).flat()].join('|'), 'gu');

/**
 * Rewrites placeholders in another library's syntax, such as `order:{id}`, in our own syntax, and leaves the rest
 * unchanged.
 */
export function toTemplateSyntax(template: string, resolve: ResolvePath): string {
  let position = 0;
  return template.replace(ANY, (text, ...groups: unknown[]) => {
    const index = groups.findIndex((group) => group !== undefined);
    const kind = KINDS[index];
    if (kind === undefined) return text;
    const path = kind === 'next' ? [String(position++)] : parsePath(String(groups[index]), text);
    const found = resolve(path) ?? (kind === 'certain' || ID_IN_BRACES.test(text) ? path.join('.') : undefined);
    if (found === undefined) return text;
    if (kind === 'certain') return `<${found}>`;
    const own = ownPaths(template).map((each) => resolve(each.split('.')) ?? each);
    // In `{order}:<order.id>` and `{1}:order:<id>`, the braces are a hash tag.
    const isUsed = own.some((each) => each === found || each.startsWith(`${found}.`));
    return isUsed || (own.length > 0 && /^\{\d+\}$/.test(text)) ? text : `<${found}>`;
  });
}

/** The paths of the placeholders in our own syntax. */
function ownPaths(template: string): string[] {
  return (template.match(ANY) ?? [])
    .filter((text) => /^<[^<]/.test(text))
    .map((text) => text.slice(1).replace(/[?:>].*/u, ''));
}

/** `args[0].id`, Spring's `#p0.id` and SQL's `$1.id` all mean `0.id`. */
function parsePath(written: string, text: string): string[] {
  const path = written
    .replaceAll('?', '')
    .replaceAll(/\[(\d+)\]/gu, '.$1')
    .replace(/^(?:root\.)?(?:args|arguments)\.(?=\d)/u, '')
    .replace(text.includes('#') ? /^[ap](?=\d+\b)/u : /^/u, '')
    .split('.');
  return /^\$\d/.test(text) ? [String(Number(path[0]) - 1), ...path.slice(1)] : path;
}
