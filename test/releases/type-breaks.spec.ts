import { expect, test } from '@jest/globals';
import ts from 'typescript';
import { typeBreaks } from './support/type-breaks.js';

function breaksBetween(old: string, now: string): string[] {
  const options = { strict: true, noLib: true, types: [] };
  const files = [old, now].map((text, index) =>
    ts.createSourceFile(`/${index}.d.ts`, `export ${text}; export {}`, ts.ScriptTarget.Latest),
  );
  const host = {
    ...ts.createCompilerHost(options),
    getSourceFile: (name: string) => files.find(({ fileName }) => fileName === name),
  };
  const checker = ts
    .createProgram(
      files.map(({ fileName }) => fileName),
      options,
      host,
    )
    .getTypeChecker();
  const [before, after] = files.map((file) => checker.getSymbolAtLocation(file));
  return typeBreaks(checker, before!, after!, () => true);
}

test.each<[string, string, string[]]>([
  ['type A = 1', 'type B = 1', ['A is gone']],
  ['type A = { a?: { b?: 1 } }', 'type A = { a?: { c?: 1 } }', ['A.a.b is gone']],
  ['type A = 1 | 2', 'type A = 1 | 3', ['A can no longer be 2']],
  ['type A = { a?: 1 }', 'type A = { a: 1 }', ['A.a can no longer be undefined']],
  ['type A = { a: number }', 'type A = { a: () => number }', ['A.a can no longer be number']],
  ['class A { a: 1 }', 'class A { private a }', ['A.a is gone']],
  ['class A { static a: 1 }', 'class A {}', ['A.a is gone']],
  ['function f(a: 1): void', 'function f(): void', ['f(a) is gone']],
  ['function f(): void', 'function f(a: 1): void', ['f(a) is required']],
  ['function f(o: { a: 1 }): void', 'function f(o: { a: 1; b: 1 }): void', ['f(o).b is required']],
  ['function f<O extends { a?: 1 }>(o: O): void', 'function f<O extends { b?: 1 }>(o: O): void', ['f(o).a is gone']],
  ['function f(a: 1): { a: 1 }', 'function f(b: 1 | 2, c?: 1): { a: 1; b: 1 }', []],
  ['class A { private a; next: A }', 'class A { private b; next: A; more(): void }', []],
])('changing %s to %s reports %j', (old, now, breaks) => {
  expect(breaksBetween(old, now)).toEqual(breaks);
});
