import { runInThisContext } from 'node:vm';
import { describe, expect, test } from '@jest/globals';
import type { Method } from '../decorated-method.js';
import { compileMethodKey, type MethodKey } from '../method-key.js';

// Sources are strings, so that no compiler rewrites them.
const withRest = (body: string) => `function (...args) { ${body} }`;
const FORWARD = 'return m.apply(this, args);';

function compile(key: MethodKey, parameters: string, wrapper = withRest(FORWARD)) {
  const declared = runInThisContext(`(function (${parameters}) {})`) as Method;
  const original = (runInThisContext(`(m) => ${wrapper}`) as (method: Method) => Method)(declared);
  const keyOf = compileMethodKey(key, { original, declared, where: '@Locked on Shop.buy' });
  return (...args: unknown[]) => String(keyOf(args));
}

describe('a template above the wrapper of another decorator', () => {
  test.each([
    'new Proxy(m, {})',
    'function () { return m.apply(this, arguments); }',
    'async function (...$) { return await span(() => m.apply(this, $)); }',
    'function () { var a = []; for (var i = 0; i < arguments.length; i++) { a[i] = arguments[i]; } return m.apply(this, a); }',
    'function () { for (var n = arguments.length, a = new Array(n), i = 0; i < n; i++) a[i] = arguments[i]; return m.apply(this, a); }',
    ...[
      FORWARD,
      'return Reflect.apply(m, this, args);',
      'return m.call(this, ...args);',
      'return m.call(this, ...args, tx);',
      'return m.apply(this, [...args, tx]);',
      `args.push(tx); ${FORWARD}`,
      `const [first] = (counter++, args); ${FORWARD}`,
      `(_a = options.onRetry) == null ? void 0 : _a.call(options, error); ${FORWARD}`,
      'return m.bind(this)(...args);',
      'return run(m.bind(this, ...args));',
      `return toAsync(function* () { ${FORWARD} }).call(this);`,
      `/* args.shift() */ note('args = 1', { args: 1 }); ${FORWARD}`,
      `const [first] = args; note(args[0].id, args.length, args.join(), args.find(isUser)); ${FORWARD}`,
      `const options = optionsOf(...args); ${FORWARD}`,
      `logger.debug({ args }, \`\${args}\`, JSON.stringify(args), ...args); ${FORWARD}`,
    ].map(withRest),
  ])('names the declared parameters: %s', (wrapper) => {
    expect(compile('order:<userId>:<voucherId>', 'userId, voucherId', wrapper)(7, 9)).toBe('order:7:9');
  });

  test.each([
    'm.bind(undefined, {})',
    'function wrapped() { return _wrapped.apply(this, arguments); }',
    'function (first, ...args) { return m.apply(this, args); }',
    'function (first) { first = 1; return m.apply(this, arguments); }',
    'function () { return transaction(function () { return m.apply(this, arguments); }); }',
    'function () { var a = []; for (var i = 1; i < arguments.length; i++) a[i - 1] = arguments[i]; return m.apply(this, a); }',
    ...[
      'return helper(...args); /* m.apply(this, args) */',
      'return retry(m, this, args);',
      'return m.call(this, tx, ...args);',
      'return m.call(this, args);',
      'return m.apply(this, [tx, ...args]);',
      'return m.apply(this, [...args.slice(1), tx]);',
      `if (args[0].data) return m == null ? void 0 : m.call(this, args[0].data); ${FORWARD}`,
      'return m.apply(this, args.slice(1));',
      'return job ? m.call(this, (_a = parse) == null ? void 0 : _a.call(options, job)) : m.apply(this, args);',
      'hook.apply(this, args); return m.call(this, args[0].data);',
      'hook.apply(this, args); return m(tx, ...args);',
      `return transaction((...args) => { ${FORWARD} });`,
      `{ const args = []; ${FORWARD} }`,
      `args = [tx]; ${FORWARD}`,
      `args.unshift(tx); ${FORWARD}`,
      'hook.apply(this, args); return m.bind(this)(args[1], args[0]);',
      'return m.bind(this, tx)(...args);',
      `args.forEach((each, at, all) => (all[at] = each.trim())); ${FORWARD}`,
      `args.reverse(); ${FORWARD}`,
      `args[index] ??= tenant; ${FORWARD}`,
      `args[0].id = 1; ${FORWARD}`,
      `args[0]++; ${FORWARD}`,
      `delete args[0]; ${FORWARD}`,
      `[args[0], args[1]] = [args[1], args[0]]; ${FORWARD}`,
      `const alias = args; alias.shift(); ${FORWARD}`,
      `inject(args); ${FORWARD}`,
      `hooks.before({ args }); ${FORWARD}`,
    ].map(withRest),
  ])('refuses them, and still takes positions: %s', (wrapper) => {
    expect(() => compile('<userId>', 'userId', wrapper)).toThrow(
      /no parameter "userId".*Use the parameters' positions/,
    );
    expect(compile('order:<0>', 'userId', wrapper)(7)).toBe('order:7');
  });

  test.each<[MethodKey, string, unknown[], string]>([
    ['<args.id>', '_, args', [{}, { id: 7 }], '7'],
    ['<args>', 'args', [7], '7'],
    ['<args.id>', '{ args }', [{ args: { id: 7 } }], '7'],
    ['<0.id>:<args.tenant?>', 'args', [{ id: 7, tenant: 't' }], '7:t'],
    ['<args.length>:<args.width>', 'args', [{ length: 7, width: 9 }], '7:9'],
    [['<id>', '<args.0>'], 'id, args', [7, [9]], '7,9'],
  ])("reads the method's own args in %j of (%s)", (key, parameters, args, expected) => {
    expect(compile(key, parameters)(...args)).toBe(expected);
  });

  test.each<[string, string, unknown[], string]>([
    ['<args.0>', 'id', [7], '7'],
    ['<args.0.id>', 'args', [{ id: 7 }], '7'],
    ['<args.length>', 'args', [{ length: 70 }], '1'],
    ['<1>', 'args', [7, 9], '9'],
    ['<0.id>:', 'args', [{ id: 7, tenant: 't' }], '7:'],
  ])("reads the wrapper's arguments in %j of (%s)", (key, parameters, args, expected) => {
    expect(compile(key, parameters)(...args)).toBe(expected);
  });

  test.each([
    'return m.call(this, ...args, tenant);',
    'return m.apply(this, [...args, tenant]);',
    `args.push(tenant); ${FORWARD}`,
  ])('refuses an optional name, whose argument the wrapper may append: %s', (body) => {
    expect(() => compile('<tenant?>', 'id, tenant', withRest(body))).toThrow('no parameter "tenant"');
  });

  test('lists the declared names after a typo', () => {
    expect(() => compile('<usrId>', 'userId, voucherId')).toThrow('the method has (userId, voucherId)');
  });
});

describe("a template that reads a wrapper's ...args", () => {
  const REFUSED = withRest(`inject(args); ${FORWARD}`);

  test.each([
    ['pay:<args.id>', 'args', '<0.id>'],
    ['pay:<args.order.id?:int>', '_, args', '<1.order.id?:int>'],
    ['pay:<args.id>', '_, { args }', '<1.args.id>'],
    ['pay:<args.0.id>:<args.tenant?>', 'args', '<0.tenant?>'],
  ])('is refused with the position for %s of (%s)', (key, parameters, position) => {
    expect(() => compile(key, parameters, REFUSED)).toThrow(`of "${key}" never has a value`);
    expect(() => compile(key, parameters, REFUSED)).toThrow(`as ${position},`);
  });

  test('gets no guessed position if the method has no such parameter', () => {
    expect(() => compile('<args.id?>', 'parent, input', REFUSED)).toThrow(/ position, counted from 0, which /);
  });

  test.each([
    ['<args.0>', REFUSED],
    ['<args.0.id>', REFUSED],
    ['<args.length>', REFUSED],
    ['<0.id>', REFUSED],
    ['<args.id>', withRest(FORWARD)],
    ['<args.unused?>', withRest(FORWARD)],
    ['<args.id>', 'function (args) { return m.call(this, args); }'],
  ])('is accepted for %s above %s', (key, wrapper) => {
    expect(() => compile(key, 'args', wrapper)).not.toThrow();
  });
});

describe.each([
  ['a plain method', 'm'],
  ['a wrapped method', withRest(FORWARD)],
])('a destructured parameter of %s', (_, wrapper) => {
  test('lends the names of its properties', () => {
    const keyOf = compile('<shop>:<orderId>:<buyer.id>', 'shop, { orderId, buyer } = {}', wrapper);
    expect(keyOf('a', { orderId: 7, buyer: { id: 9 } })).toBe('a:7:9');
    expect(() => keyOf('a', null)).toThrow('placeholder <orderId>');
  });

  test("doesn't hide a parameter with the name of a renamed property", () => {
    expect(compile('<id>', '{ id: userId }, id', wrapper)({ id: 7 }, 9)).toBe('9');
  });

  test.each(['{ id: a }', '{ orderId: id }', '{ order: { id } }', '{ [id]: a }', '{ ...id }', '...{ id }', '[id]'])(
    'has no <id> in (%s)',
    (parameters) => expect(() => compile('<id>', parameters, wrapper)).toThrow('no parameter "id"'),
  );

  test('has its defaults in the advice', () => {
    expect(() => compile('stock:<id>:<shelf?>', "id, { shelf = 'main' }", wrapper)).toThrow(
      "lockKey`stock:${args[0]}:${args[1]?.shelf ?? 'main'}`",
    );
  });

  test('is refused by a name that a bundler may have moved, but not by its position', () => {
    expect(() => compile('<user2>', 'user2, user22', wrapper)).toThrow(/may name the wrong argument.* as <0>/);
    expect(compile('<1>', 'user2, user22', wrapper)('ann', 'bob')).toBe('bob');
  });
});
