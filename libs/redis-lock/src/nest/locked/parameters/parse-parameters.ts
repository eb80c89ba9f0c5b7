import {
  parse,
  type AnyNode,
  type ArrowFunctionExpression,
  type AssignmentProperty,
  type FunctionExpression,
  type Pattern,
  type Program,
} from 'acorn';
import { isMissing } from '../../../client/key/lock-key.js';

/** One parameter of a method, as its source declares it. */
export interface Parameter {
  /** Undefined for a destructured parameter, which has no name of its own. */
  readonly name: string | undefined;
  readonly rest: boolean;
  /** The properties that it reads, if it's a destructured object. */
  readonly fields?: readonly string[];
  /** Those that keep their name in the method, as in `{ id }`. With `{ id: userId }`, `id` may be another parameter. */
  readonly shorthands?: readonly string[];
  /** Finds the default of the parameter, or of a property below it. A blank default counts as none. */
  readonly defaultAt?: (path: readonly string[]) => DefaultValue | undefined;
}

/** What a method uses in place of a value that a call leaves out. */
export interface DefaultValue {
  readonly source: string;
  /** Whether the source is the value itself, and so means the same outside the method. */
  readonly isLiteral: boolean;
}

/** Where a call's arguments have the value of a placeholder's root. */
export interface ArgumentLocation {
  readonly position: number;
  /** Set if the root is a property of that argument. */
  readonly property?: string;
  /** Whether the root is the array of that argument and all later ones. */
  readonly rest?: boolean;
}

type FunctionNode = FunctionExpression | ArrowFunctionExpression;

/** Whether a placeholder's root is a position, as in `<0.id>`. */
export function isPosition(root: string): boolean {
  return /^\d+$/.test(root);
}

/** Finds what a placeholder's root names: a position, a parameter or a destructured property. */
export function locateArgument(root: string, parameters: readonly Parameter[] = []): ArgumentLocation | undefined {
  if (isPosition(root)) return { position: Number(root) };
  for (const [position, { name, rest, shorthands }] of parameters.entries()) {
    if (name === root) return { position, rest };
    if (shorthands?.includes(root)) return { position, property: root };
  }
  return undefined;
}

/** Parses the parameters of a function from its source. Returns undefined for native code. */
export function parametersOf(method: (...args: never[]) => unknown): readonly Parameter[] | undefined {
  const parsed = parseFunction(method);
  return parsed?.node.params.map((pattern) => ({
    ...parameterOf(pattern),
    defaultAt: (path) => defaultIn(parsed.program, pattern, path),
  }));
}

/** Returns a function's syntax tree, and the text that its offsets refer to; undefined for native code. */
export function parseFunction(
  method: (...args: never[]) => unknown,
): { readonly node: FunctionNode; readonly program: string } | undefined {
  const source = Function.prototype.toString.call(method);
  // The source of a method, such as `async buy(userId) {…}`, is only valid inside an object. Everything else is an
  // expression of its own. For a method called `static`, V8 leaves out the name: `(userId) {…}`.
  for (const program of [`({${source}})`, `(${source})`, `({m${source}})`]) {
    const parsed = tryParse(program, 'module') ?? tryParse(program, 'script');
    const node = parsed && functionIn(parsed);
    if (parsed) return node && { node, program };
  }
  return undefined;
}

function tryParse(source: string, sourceType: 'module' | 'script'): Program | undefined {
  try {
    return parse(source, {
      ecmaVersion: 'latest',
      sourceType,
      allowSuperOutsideMethod: true,
      checkPrivateFields: false,
    });
  } catch {
    return undefined;
  }
}

function functionIn({ body: [statement] }: Program): FunctionNode | undefined {
  if (statement?.type !== 'ExpressionStatement') return undefined;
  const { expression } = statement;
  if (expression.type === 'FunctionExpression' || expression.type === 'ArrowFunctionExpression') return expression;
  const member = expression.type === 'ObjectExpression' ? expression.properties[0] : undefined;
  return member?.type === 'Property' && member.value.type === 'FunctionExpression' ? member.value : undefined;
}

function parameterOf(pattern: Pattern): Parameter {
  const rest = pattern.type === 'RestElement';
  const inner =
    pattern.type === 'RestElement' ? pattern.argument : pattern.type === 'AssignmentPattern' ? pattern.left : pattern;
  if (inner.type !== 'ObjectPattern') return { name: inner.type === 'Identifier' ? inner.name : undefined, rest };
  const properties = inner.properties.filter((each) => each.type === 'Property');
  const shorthands = properties.filter(({ shorthand }) => shorthand && !rest);
  return { name: undefined, rest, fields: namesOf(properties), shorthands: namesOf(shorthands) };
}

function namesOf(properties: readonly AssignmentProperty[]): string[] {
  return properties.flatMap(({ key }) => (key.type === 'Identifier' ? key.name : []));
}

/** Follows a path into a parameter's pattern and, where `isValue` is set, into a default. */
function defaultIn(
  program: string,
  node: AnyNode | null | undefined,
  path: readonly string[],
  isValue: boolean = false,
): DefaultValue | undefined {
  if (!node) return undefined;
  const source = program.slice(node.start, node.end);
  if (node.type === 'AssignmentPattern') {
    const [outer, inner] = [defaultIn(program, node.right, path, true), defaultIn(program, node.left, path)];
    return outer && inner && outer.source !== inner.source ? { source, isLiteral: false } : (outer ?? inner);
  }
  const [first, ...rest] = path;
  if ('elements' in node) return defaultIn(program, node.elements[Number(first)], rest, isValue);
  if ('properties' in node) {
    const properties = node.properties.filter((each) => each.type === 'Property');
    const found = properties.find(({ key }) => program.slice(key.start, key.end).replace(/['"]/g, '') === first);
    return defaultIn(program, found?.value, rest, isValue);
  }
  const literal = node.type === 'UnaryExpression' ? node.argument : node;
  const isBlank = /^(undefined|void 0)$/.test(source) || (literal.type === 'Literal' && isMissing(literal.value));
  return isValue && !isBlank ? { source, isLiteral: literal.type === 'Literal' && first === undefined } : undefined;
}
