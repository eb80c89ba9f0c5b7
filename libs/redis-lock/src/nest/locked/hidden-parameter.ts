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
  const { position = 0, property } = locateArgument(root, parametersOf(declared)) ?? {};
  const positional = `${position}${property ? `.${property}` : ''}${source.slice(root.length)}`;
  return (
    `It reads the array ...${root} of the decorator below, not a parameter of the method. Use the parameter's ` +
    `position, as <${positional}>, which is right as long as that decorator leaves the existing arguments in place.`
  );
}
