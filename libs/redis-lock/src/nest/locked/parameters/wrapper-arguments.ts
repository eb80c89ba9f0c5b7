import { types } from 'node:util';
import type { AnyNode, CallExpression } from 'acorn';
import type { Placeholder } from '../../../client/key/key-template.js';
import type { Method } from '../decorated-method.js';
import { isPosition, locateArgument, parametersOf, parseFunction } from './parse-parameters.js';

/** What a wrapper may read from the array of arguments, besides its elements. */
const ARRAY_MEMBERS = ['length', 'at', 'find', 'includes', 'join', 'map', 'some'];

/** The methods of `JSON` and of loggers. Any other function that gets the array of arguments may change it. */
const READERS = ['stringify', 'log', 'trace', 'debug', 'verbose', 'info', 'warn', 'error'];

/** A node of a syntax tree, followed by its ancestors. */
type Path = readonly [AnyNode, ...AnyNode[]];

/** Chooses the function whose parameters a key names: the declared method, or another decorator's wrapper around it. */
export function signatureFor(placeholders: readonly Placeholder[], wrapper: Method, declared: Method): Method {
  const named = placeholders.filter(({ root }) => !isPosition(root));
  // An appended argument moves no other. If the key names it, the call fails, unless its placeholder is optional.
  const mayAppend = !named.some(({ isOptional }) => isOptional);
  if (wrapper === declared || named.length === 0 || !forwardsArguments(wrapper, mayAppend)) return wrapper;
  const rest = parametersOf(wrapper)?.[0]?.name;
  if (rest === undefined || named.some(({ root }) => root !== rest)) return declared;
  // `<args.0>` reads the wrapper's `...args`, even if the method has that name too. Another reading would change keys.
  const others = named.filter(({ path: [first = ''] }) => !isPosition(first) && first !== 'length');
  const readsArray = others.length < named.length && others.every(({ isOptional }) => isOptional);
  return readsArray || !locateArgument(rest, parametersOf(declared)) ? wrapper : declared;
}

/**
 * Whether a wrapper passes its arguments on, as in `method.apply(this, args)`, and otherwise only reads them. In doubt it
 * doesn't, because a wrong key is worse than an error. A proxy has no source, and is trusted.
 * Teach it no more shapes: a refused wrapper works with positions.
 * @param mayAppend also accepts `method.call(this, ...args, session)` and the like.
 */
function forwardsArguments(wrapper: Method, mayAppend: boolean): boolean {
  const parsed = parseFunction(wrapper);
  if (!parsed) return types.isProxy(wrapper);
  const textOf = (node: AnyNode): string => parsed.program.slice(node.start, node.end).replace(/\s/g, '');
  // Babel and older versions of SWC move an async function's body elsewhere, and leave this stub.
  if (/^\{return_[\w$]+\.apply\(this,arguments\);?\}$/.test(textOf(parsed.node.body))) return false;
  const paths = [...walk([parsed.node.body])];
  // Compiled for ES5, `...args` is a loop with `args[i] = arguments[i]`.
  const copy = paths.find(([node]) => /^[\w$]+(\[[a-z_$][\w$]*\])=arguments\1$/i.test(textOf(node)))?.[0];
  const [first] = parsed.node.params;
  if (first && first.type !== 'RestElement') return false;
  const names = ['arguments', first ? textOf(first.argument) : copy && textOf(copy).split('[')[0]];

  // Any of these may be the call of the method. For each, this is the list of arguments that it passes.
  const passed = paths.flatMap(([node, parent]) => {
    if (node.type !== 'CallExpression') return [];
    const list = passedList(node, mayAppend);
    // Compiled for ES2019 or lower, `options.onRetry?.(error)` is `(_a = …) == null ? void 0 : _a.call(options, error)`.
    const isOptionalCall =
      parent?.type === 'ConditionalExpression' &&
      /\(([\w$]+)=[^=].*\?void0:\1\.call$/.test(textOf({ ...parent, end: node.callee.end }));
    return !list || (list === node && isOptionalCall) ? [] : list;
  });
  const uses = paths.filter(([node, parent]) => names.includes(textOf(node)) && isVariable(node, parent));
  const isPlain = (path: Path): boolean => {
    const [node, parent] = path;
    // A nested function has its own `arguments`.
    if (textOf(node) === 'arguments' && path.some(({ type }) => type.startsWith('Function'))) return false;
    const isCopying = copy && (path.includes(copy) || /^[\w$]+=(\[\]|newArray\(\w+\))$/.test(textOf(parent ?? node)));
    const isAppending = mayAppend && propertyName(parent ?? node) === 'push';
    return isCopying || isAppending || passed.includes(node) || onlyReads(path);
  };
  return passed.length > 0 && passed.every((list) => names.includes(textOf(list))) && uses.every(isPlain);
}

/** The array that an `apply`, `call` or `bind` passes to its function, or the whole call if it builds its own list. */
function passedList(call: CallExpression, mayAppend: boolean): AnyNode | undefined {
  const { callee } = call;
  const isBound = callee.type === 'CallExpression' && propertyName(callee.callee) === 'bind';
  const [list, next] = call.arguments.slice(isBound ? 0 : 1);
  const name = isBound ? 'bind' : propertyName(callee);
  const array = next ?? list; // `Reflect.apply` has the list third
  const [head] = mayAppend && array?.type === 'ArrayExpression' ? array.elements : [];
  if (name === 'apply') return head?.type === 'SpreadElement' ? head.argument : array;
  if (!list || (name !== 'call' && name !== 'bind')) return undefined;
  return list.type === 'SpreadElement' && (mayAppend || !next) ? list.argument : call;
}

/** Whether a use of the array of arguments neither changes it, nor lets other code change or rearrange it. */
function onlyReads(path: Path): boolean {
  if (path.some((node, at) => isWrittenBy(node, path[at + 1]))) return false;
  // Coverage turns `const [first] = args` into `const [first] = (counter++, args)`.
  const [, parent, outer] = path.filter(({ type }) => type !== 'SequenceExpression');
  if (parent?.type === 'MemberExpression') return parent.computed || ARRAY_MEMBERS.includes(propertyName(parent));
  if (parent?.type === 'VariableDeclarator') return parent.id.type === 'ArrayPattern';
  if (parent?.type === 'SpreadElement' && outer?.type === 'CallExpression' && outer.arguments.length === 1) return true;
  const user = path.slice(1).find(({ type }) => !['SpreadElement', 'Property', 'ObjectExpression'].includes(type));
  return user?.type === 'CallExpression'
    ? READERS.includes(propertyName(user.callee))
    : user?.type === 'TemplateLiteral';
}

function isWrittenBy(node: AnyNode, parent: AnyNode | undefined): boolean {
  if (parent?.type === 'AssignmentExpression') return parent.left === node;
  return parent?.type === 'UpdateExpression' || (parent?.type === 'UnaryExpression' && parent.operator === 'delete');
}

/** False for the name of a property, as in `{ args: 1 }`. */
function isVariable(node: AnyNode, parent: AnyNode | undefined): boolean {
  return node.type === 'Identifier' && (parent?.type !== 'Property' || parent.value === node);
}

function propertyName(node: AnyNode): string {
  return node.type === 'MemberExpression' && node.property.type === 'Identifier' ? node.property.name : '';
}

function* walk(path: Path): Generator<Path> {
  yield path;
  for (const child of Object.values(path[0]).flat() as (AnyNode | null)[]) {
    if (child?.type) yield* walk([child, ...path]);
  }
}
