import type { Placeholder } from '../../../client/key/key-template.js';
import type { Method } from '../decorated-method.js';
import { isPosition, locateArgument, parametersOf, type Parameter } from './parse-parameters.js';

/**
 * A decorator below ours may replace `pay(args)` with a wrapper, `function (...args)`. `<args.id>` then reads the
 * wrapper's array, which has no `id`. Returns the remedy for such a placeholder, and undefined for any other.
 * @param wrapperParameters the parameters by which the template's names are resolved.
 * @param declared the method as the user wrote it.
 */
export function hiddenParameterAdvice(
  { source, root, path: [property] }: Placeholder,
  wrapperParameters: readonly Parameter[] | undefined,
  declared: Method,
): string | undefined {
  const worksOnArray = property === undefined || isPosition(property) || property === 'length';
  if (worksOnArray) return undefined;
  const readsRestParameter = locateArgument(root, wrapperParameters)?.rest;
  if (!readsRestParameter) return undefined;
  // `<0.id>` for `pay(args)`, and `<0.args.id>` for `pay({ args })`.
  const meant = locateArgument(root, parametersOf(declared));
  const destructured = meant?.property ? `.${meant.property}` : '';
  const example = meant ? `as <${meant.position}${destructured}${source.slice(root.length)}>` : 'counted from 0';
  return (
    `The placeholder reads the array ...${root} of the decorator below, not a parameter of the method. Use the ` +
    `parameter's position, ${example}, which is right as long as that decorator leaves the existing arguments in ` +
    'place.'
  );
}
