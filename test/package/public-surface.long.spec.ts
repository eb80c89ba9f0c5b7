// The names and members themselves are in libs/redis-lock/api-report, which is made from the ESM types.
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, describe, expect, test } from '@jest/globals';
import ts from 'typescript';
import { DEFAULTS } from '../../libs/redis-lock/src/client/options/option-table.js';

type Target = string | Record<'import' | 'require', { types: string }>;

const library = fileURLToPath(new URL('../..', import.meta.url));
const targets: Record<string, Target> = JSON.parse(readFileSync(join(library, 'package.json'), 'utf8')).exports;
const entries = Object.entries(targets).flatMap(([path, target]) =>
  typeof target === 'string'
    ? []
    : {
        name: posix.join('nestjs-redis-lock', path),
        esm: join(library, target.import.types),
        cjs: join(library, target.require.types),
      },
);

describe('The public surface', () => {
  test('has the documented defaults', () => {
    expect(DEFAULTS).toEqual({
      prefix: 'lock',
      enabled: true,
      ttl: 30_000,
      wait: 5_000,
      renew: true,
      minHold: 0,
      maxHold: Infinity,
      maxWaiters: Infinity,
      fair: false,
      onLost: 'throw',
      release: 'await',
      commandTimeout: 1_000,
      nodeTimeout: 50,
      fencing: true,
      backoff: { initial: 50, max: 1_000 },
      slowWait: 1_000,
      watchdog: 'auto',
      watchTransactions: true,
      maxBlocked: 60_000,
      debug: false,
      'replicas.timeout': 100,
      shutdown: { drain: 10_000 },
    });
  });
});

describe('The built public types', () => {
  let program: ts.Program;

  beforeAll(() => {
    program = ts.createProgram(
      entries.flatMap(({ esm, cjs }) => [esm, cjs]),
      { module: ts.ModuleKind.NodeNext, noLib: true, types: [] },
    );
  });

  test.each(entries)(
    'declare the same names in both formats, and exactly the values that exist at run time: $name',
    async ({ name, esm, cjs }) => {
      expect(namesOf(cjs)).toEqual(namesOf(esm));
      expect(Object.keys(await import(name)).sort()).toEqual(namesOf(esm).values);
    },
  );

  function exportsOf(entry: string): ts.Symbol[] {
    const checker = program.getTypeChecker();
    const source = program.getSourceFile(entry);
    const symbol = source && checker.getSymbolAtLocation(source);
    if (!symbol) throw new Error(`No module: ${entry}`);
    return checker.getExportsOfModule(symbol);
  }

  /** Splits the exports of a declaration file into values and types. */
  function namesOf(entry: string): { values: string[]; types: string[] } {
    const checker = program.getTypeChecker();
    const names = { values: [] as string[], types: [] as string[] };
    for (const symbol of exportsOf(entry)) {
      const isAlias = (symbol.flags & ts.SymbolFlags.Alias) !== 0;
      const target = isAlias ? checker.getAliasedSymbol(symbol) : symbol;
      const isValue = (target.flags & ts.SymbolFlags.Value) !== 0 && !isTypeOnly(symbol);
      names[isValue ? 'values' : 'types'].push(symbol.name);
    }
    return { values: names.values.sort(), types: names.types.sort() };
  }

  /** Whether the export is `export type { … }` or `export { type … }`, even for a class. */
  function isTypeOnly(symbol: ts.Symbol): boolean {
    return (symbol.declarations ?? []).some(
      (declaration) => ts.isExportSpecifier(declaration) && ts.isTypeOnlyExportDeclaration(declaration),
    );
  }
});
