import { runInThisContext } from 'node:vm';
import luaparse from 'luaparse';
import * as library from './lua-library.ts';

type Expression = luaparse.Expression;
type Statement = luaparse.Statement;
export type CompiledScript = (redis: object, KEYS: readonly unknown[], ARGV: readonly unknown[]) => unknown;

const ARITHMETIC = ['+', '-', '*', '/', '%'];
const COMPARISONS = { '==': '===', '~=': '!==', '<': '<', '<=': '<=', '>': '>', '>=': '>=' };
const MANY = ['unpack', 'pcall'];
const SINGLE = ['find', 'gsub', 'sub', 'format'];

/**
 * Compiles one of the library's scripts to JavaScript, so that the simulation runs the same scripts as Redis, and runs
 * them fast. Supports only the subset of Lua that the scripts use. `redis.call('GET', key)` becomes `redis.GET(key)`.
 *
 * @throws if the script uses Lua outside that subset
 */
export function compileLua(source: string): CompiledScript {
  const { body } = luaparse.parse(source, { luaVersion: '5.1', comments: false, encodingMode: 'pseudo-latin1' });
  const text = new Compiler().chunk(body);
  return runInThisContext(`'use strict';\n(lib) => (redis, KEYS, ARGV) => {\n${text}\n};`)(library);
}

/** The names that are visible in a block. */
class Scope {
  names = new Map<string, { name: string; isMulti: boolean }>();
  outer;

  constructor(outer?: Scope) {
    this.outer = outer;
  }

  find(name: string): { name: string; isMulti: boolean } | undefined {
    return this.names.get(name) ?? this.outer?.find(name);
  }
}

class Compiler {
  scope = new Scope();
  declared = 0;
  /** Whether the function that is being compiled returns an array of values. */
  isMulti = false;

  chunk(body: Statement[]) {
    return `let _;\n${this.block(body)}`;
  }

  block(body: Statement[], declare?: () => void) {
    this.scope = new Scope(this.scope);
    declare?.();
    const text = body.map((statement) => this.statement(statement)).join('\n');
    this.scope = this.scope.outer ?? this.scope;
    return text;
  }

  /** Gives each declaration a unique name, because Lua allows redeclaring a name. */
  declare(name: string, isMulti = false) {
    const own = `${name}$${++this.declared}`;
    this.scope.names.set(name, { name: own, isMulti });
    return own;
  }

  statement(node: Statement): string {
    switch (node.type) {
      case 'LocalStatement': {
        // Scripts look up `unpack` where Lua 5.1 and 5.4 keep it. Here, lua-library.ts provides it.
        if (node.variables[0]?.name === 'unpack') return '';
        const values = this.values(node.init, node.variables.length);
        const names = node.variables.map(({ name }) => this.declare(name));
        return this.assign(names, values, 'let ');
      }
      case 'AssignmentStatement':
        return this.assign(
          node.variables.map((variable) => this.value(variable)),
          this.values(node.init, node.variables.length),
        );
      case 'FunctionDeclaration':
        return this.function(node);
      case 'ReturnStatement':
        if (this.isMulti) return `return ${this.list(node.arguments)};`;
        return `return ${node.arguments[0] ? this.value(node.arguments[0]) : 'undefined'};`;
      case 'CallStatement':
        return `${this.value(node.expression)};`;
      case 'IfStatement':
        return node.clauses
          .map((clause) => {
            const body = `{\n${this.block(clause.body)}\n}`;
            return clause.type === 'ElseClause' ? body : `if (${this.condition(clause.condition)}) ${body}`;
          })
          .join(' else ');
      case 'WhileStatement':
        return `while (${this.condition(node.condition)}) {\n${this.block(node.body)}\n}`;
      case 'ForNumericStatement': {
        const [from, to, step] = [node.start, node.end, node.step].map((each) => (each ? this.value(each) : '1'));
        let name = '';
        const body = this.block(node.body, () => (name = this.declare(node.variable.name)));
        return `for (let ${name} = ${from}; ${name} <= ${to}; ${name} += ${step}) {\n${body}\n}`;
      }
      case 'ForGenericStatement':
        return this.forEach(node);
      case 'BreakStatement':
      case 'DoStatement':
      case 'GotoStatement':
      case 'LabelStatement':
      case 'RepeatStatement':
      default:
        throw unknown(node);
    }
  }

  /** Supports only `ipairs`. */
  forEach({ iterators: [iterator], variables, body }: luaparse.ForGenericStatement) {
    if (iterator?.type !== 'CallExpression' || !isNamed(iterator.base, 'ipairs')) throw unknown(iterator);
    const table = this.value(iterator.arguments[0] as Expression);
    const list = `list$${++this.declared}`;
    let names: string[] = [];
    const text = this.block(body, () => (names = variables.map(({ name }) => this.declare(name))));
    const [index, value] = names;
    return `const ${list} = ${table};
for (let ${index} = 1, ${value}; (${value} = ${list}[${index}]) !== undefined; ${index}++) {\n${text}\n}`;
  }

  function({ identifier, parameters, body }: luaparse.FunctionDeclaration) {
    if (identifier?.type !== 'Identifier') throw unknown(identifier);
    const outer = this.isMulti;
    this.isMulti = returnsOf(body).some(({ arguments: [first, second] }) => second || (first && this.givesMany(first)));
    const name = this.declare(identifier.name, this.isMulti);
    let names: string[] = [];
    const text = this.block(body, () => {
      names = parameters.map((each) => (each.type === 'Identifier' ? this.declare(each.name) : '...varargs'));
    });
    const end = this.isMulti ? '\nreturn [];' : '';
    this.isMulti = outer;
    return `const ${name} = (${names.join(', ')}) => {\nlet _;\n${text}${end}\n};`;
  }

  /** @param values a string is code for an array of all values */
  assign(targets: string[], values: string[] | string, keyword = '') {
    if (typeof values === 'string') {
      const list = `list$${++this.declared}`;
      const each = targets.map((target, index) => `${keyword}${target} = ${list}[${index}];`);
      return `const ${list} = ${values}; ${each.join(' ')}`;
    }
    if (targets.length === 1 || keyword !== '') {
      return targets.map((target, index) => `${keyword}${target} = ${values[index] ?? 'undefined'};`).join(' ');
    }
    return `[${targets.join(', ')}] = [${values.join(', ')}];`;
  }

  values(nodes: Expression[], count: number) {
    const last = nodes.at(-1);
    if (last && nodes.length < count && this.givesMany(last)) return this.list(nodes);
    return nodes.map((node) => this.value(node));
  }

  /** Compiles expressions to an array of all their values. */
  list(nodes: Expression[]) {
    const [only] = nodes;
    if (only && nodes.length === 1 && this.givesMany(only)) return this.many(only);
    return `[${this.spread(nodes)}]`;
  }

  /** Like `list`, but without the brackets, for use inside an array or a call. */
  spread(nodes: Expression[]): string {
    return nodes
      .map((node, index) =>
        index === nodes.length - 1 && this.givesMany(node) ? `...${this.many(node)}` : this.value(node),
      )
      .join(', ');
  }

  /** Whether an expression can yield multiple values. */
  givesMany(node: Expression): boolean {
    if (node.type === 'VarargLiteral') return true;
    if (node.type !== 'CallExpression') return false;
    const { base } = node;
    // In `(condition and one or other)()`, both functions must return as many values.
    if (base.type === 'LogicalExpression') return this.givesMany({ ...node, base: base.right });
    if (base.type === 'Identifier') return MANY.includes(base.name) || this.scope.find(base.name)?.isMulti === true;
    return isMember(base, 'string', 'match');
  }

  many(node: Expression): string {
    return node.type === 'VarargLiteral' ? 'varargs' : this.call(node as luaparse.CallExpression);
  }

  /** An expression as the condition of a branch: only nil and false are false. */
  condition(node: Expression): string {
    if (node.type === 'UnaryExpression' && node.operator === 'not') return `!(${this.condition(node.argument)})`;
    if (node.type === 'LogicalExpression') {
      const operator = node.operator === 'and' ? '&&' : '||';
      return `(${this.condition(node.left)} ${operator} ${this.condition(node.right)})`;
    }
    if (isCondition(node)) return this.value(node);
    return `((_ = ${this.value(node)}) !== undefined && _ !== false)`;
  }

  /** The first value of an expression. */
  value(node: Expression): string {
    switch (node.type) {
      case 'StringLiteral':
      case 'NumericLiteral':
      case 'BooleanLiteral':
        return JSON.stringify(node.value);
      case 'NilLiteral':
        return 'undefined';
      case 'VarargLiteral':
        return 'varargs[0]';
      case 'Identifier':
        if (node.name === 'KEYS' || node.name === 'ARGV') return this.scope.find(node.name)?.name ?? node.name;
        return this.scope.find(node.name)?.name ?? raise(unknown(node));
      case 'IndexExpression':
        return `${this.value(node.base)}[${this.value(node.index)}]`;
      case 'MemberExpression':
        return `${this.value(node.base)}.${node.identifier.name}`;
      case 'TableConstructorExpression':
        return `[0, ${this.spread(node.fields.map((each) => (each.type === 'TableValue' ? each.value : raise(unknown(each)))))}]`;
      case 'CallExpression':
        return this.givesMany(node) ? `${this.call(node)}[0]` : this.call(node);
      case 'UnaryExpression':
        if (node.operator === 'not') return `!(${this.condition(node.argument)})`;
        if (node.operator === '#') return `lib.length(${this.value(node.argument)})`;
        return `-${this.number(node.argument)}`;
      case 'LogicalExpression': {
        const [left, right] = [this.condition(node.left), this.value(node.right)];
        if (isCondition(node.left)) return node.operator === 'and' ? `(${left} && ${right})` : `(${left} || ${right})`;
        const isTrue = `(_ = ${this.value(node.left)}) !== undefined && _ !== false`;
        return node.operator === 'and' ? `(${isTrue} ? ${right} : _)` : `(${isTrue} ? _ : ${right})`;
      }
      case 'BinaryExpression':
        return this.binary(node);
      case 'FunctionDeclaration':
      case 'StringCallExpression':
      case 'TableCallExpression':
      default:
        throw unknown(node);
    }
  }

  binary({ operator, left, right }: luaparse.BinaryExpression) {
    if (ARITHMETIC.includes(operator)) return `(${this.number(left)} ${operator} ${this.number(right)})`;
    if (operator === '..') return `(${this.text(left)} + ${this.text(right)})`;
    const comparison = COMPARISONS[operator as keyof typeof COMPARISONS];
    if (!comparison) throw new TypeError(`No script has used ${operator} so far.`);
    return `(${this.value(left)} ${comparison} ${this.value(right)})`;
  }

  number(node: Expression) {
    return node.type === 'NumericLiteral' ? this.value(node) : `lib.number(${this.value(node)})`;
  }

  text(node: Expression) {
    const isText = node.type === 'StringLiteral' || (node.type === 'BinaryExpression' && node.operator === '..');
    return isText ? this.value(node) : `lib.string(${this.value(node)})`;
  }

  call({ base, arguments: args }: luaparse.CallExpression): string {
    if (base.type === 'Identifier') {
      const own = this.scope.find(base.name)?.name;
      return `${own ?? `lib.${base.name}`}(${this.spread(args)})`;
    }
    if (base.type === 'LogicalExpression') return `${this.value(base)}(${this.spread(args)})`;
    if (base.type !== 'MemberExpression' || base.base.type !== 'Identifier') throw unknown(base);
    const { name } = base.identifier;
    if (base.base.name === 'math') return `Math.${name}(${args.map((arg) => this.number(arg)).join(', ')})`;
    if (base.base.name === 'string' && (SINGLE.includes(name) || name === 'match')) {
      return `lib.${name}(${this.spread(args)})`;
    }
    const [command, ...others] = args;
    if (base.base.name !== 'redis' || command?.type !== 'StringLiteral') throw unknown(base);
    const call = `redis.${command.value}(${this.spread(others)})`;
    return name === 'call' ? call : `redis.pcall(() => ${call})`;
  }
}

/** Whether an expression always yields a boolean. */
function isCondition(node: Expression) {
  if (node.type === 'BinaryExpression') return node.operator in COMPARISONS;
  return (node.type === 'UnaryExpression' && node.operator === 'not') || node.type === 'BooleanLiteral';
}

function returnsOf(body: readonly Statement[]): luaparse.ReturnStatement[] {
  return body.flatMap((node) => {
    if (node.type === 'ReturnStatement') return [node];
    if (node.type === 'IfStatement') return node.clauses.flatMap((clause) => returnsOf(clause.body));
    return node.type !== 'FunctionDeclaration' && 'body' in node ? returnsOf(node.body) : [];
  });
}

function isNamed(node: Expression, name: string) {
  return node.type === 'Identifier' && node.name === name;
}

function isMember(node: Expression, owner: string, name: string) {
  return node.type === 'MemberExpression' && isNamed(node.base, owner) && node.identifier.name === name;
}

function unknown(node: { type: string } | null | undefined) {
  return new TypeError(`No script has used this so far: ${JSON.stringify(node)}`);
}

function raise(error: Error): never {
  throw error;
}
