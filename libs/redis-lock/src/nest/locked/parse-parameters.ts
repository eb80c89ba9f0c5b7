import { parse, type FunctionExpression, type Pattern, type Program } from 'acorn';

/** One parameter of a method, as its source declares it. */
export interface Parameter {
  /** Undefined for a destructured parameter, which has no name of its own. */
  readonly name: string | undefined;
  readonly rest: boolean;
  /** The properties that it reads, if it's a destructured object. */
  readonly fields?: readonly string[];
}

/** Parses the parameters of a function from its source. Returns undefined for native code. */
export function parametersOf(method: (...args: never[]) => unknown): readonly Parameter[] | undefined {
  const source = Function.prototype.toString.call(method);
  // The source of a method, such as `async buy(userId) {…}`, is only valid inside an object. Everything else is an
  // expression of its own. For a method called `static`, V8 leaves out the name: `(userId) {…}`.
  for (const program of [`({${source}})`, `(${source})`, `({m${source}})`]) {
    const parsed = tryParse(program, 'module') ?? tryParse(program, 'script');
    if (parsed) return functionIn(parsed)?.params.map(parameterOf);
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

function functionIn({ body: [statement] }: Program): Pick<FunctionExpression, 'params'> | undefined {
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
  const fields = inner.properties.flatMap((each) =>
    each.type === 'Property' && each.key.type === 'Identifier' ? each.key.name : [],
  );
  return { name: undefined, rest, fields };
}
