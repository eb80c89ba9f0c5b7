import { isPosition, type Parameter } from './parse-parameters.js';

/** What bundlers and compilers append to a name that another scope uses: `id2`, `id$1`, `id_1`. */
const SUFFIX = /^[$_]?\d+$/;

/**
 * Rewrites a valid key template with positions instead of names, for a method whose parameters were renamed. Returns
 * undefined unless each name clearly belongs to one parameter.
 */
export function positionalTemplate(template: string, parameters: readonly Parameter[]): string | undefined {
  let isUnambiguous = true;
  const rewritten = template.replace(/<<|<([^.?:>]+)/g, (text, root: string | undefined) => {
    if (root === undefined || isPosition(root)) return text;
    const [match, other] = parameters.filter(
      ({ name }) => name === root || (name?.startsWith(root) && SUFFIX.test(name.slice(root.length))),
    );
    if (match && !other && !match.rest) return `<${parameters.indexOf(match)}`;
    isUnambiguous = false;
    return text;
  });
  return isUnambiguous ? rewritten : undefined;
}

/** Whether a parameter may have received another one's name: a bundler turns `(user, user2)` into `(user2, user22)`. */
export function mayBeRenamed(name: string, parameters: readonly Parameter[]): boolean {
  const isSuffixed = (other: string | undefined): boolean =>
    /\D[2-9]{2}$/.test(other ?? '') && other?.slice(0, -1) === name;
  return (
    parameters.some((other) => isSuffixed(other.name)) && !parameters.some((other) => other.name === name.slice(0, -1))
  );
}
