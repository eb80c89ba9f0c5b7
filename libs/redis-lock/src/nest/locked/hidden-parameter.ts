import type { Placeholder } from '../../client/key/key-template.js';
import type { Method } from './decorated-method.js';
import { isPosition, locateArgument, parametersOf, type Parameter } from './parse-parameters.js';

/**
 * Returns the remedy for a placeholder such as `<args.id>` that reads a wrapper's `...args`, an array without that
 * property. Returns undefined for any other placeholder.
 */
export function hiddenParameterAdvice(
  { source, root, path: [first] }: Placeholder,
  wrapperParameters: readonly Parameter[] | undefined,
  declared: Method,
): string | undefined {
  if (first === undefined || isPosition(first) || first === 'length') return undefined;
  if (!locateArgument(root, wrapperParameters)?.rest) return undefined;
  const found = locateArgument(root, parametersOf(declared));
  const property = found?.property ? `.${found.property}` : '';
  const example = found ? `as <${found.position}${property}${source.slice(root.length)}>` : 'counted from 0';
  return (
    `It reads the array ...${root} of the decorator below, not a parameter of the method. Use the parameter's ` +
    `position, ${example}, which is right as long as that decorator leaves the existing arguments in place.`
  );
}
