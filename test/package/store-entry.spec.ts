import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import ts from 'typescript';

const root = join(import.meta.dirname, '../..');
const STORE = 'nestjs-redis-lock/store';
const OLD_ENTRIES = ['nestjs-redis-lock', 'nestjs-redis-lock/core'];

/** The exports of `/store` that applications need too, and that are therefore not deprecated anywhere. */
const ALSO_FOR_APPS = [
  'LockArgumentError',
  'LockProblem',
  'LockProblemReason',
  'LockUnavailableError',
  'ShareHolder',
  'StoreCommand',
];

describe.each([
  ['esm', 'mts'],
  ['cjs', 'cts'],
])('The types of nestjs-redis-lock/store in an editor (%s)', (format, extension) => {
  // The file exists only in memory. At this path, the name of the package resolves to the built declarations.
  const file = join(root, `editor.${extension}`).replaceAll('\\', '/');
  let text = '';
  let service: ts.LanguageService;

  beforeAll(() => {
    const readFile = (path: string): string | undefined => (path === file ? text : ts.sys.readFile(path));
    service = ts.createLanguageService({
      getCompilationSettings: () => ({ module: ts.ModuleKind.NodeNext, noLib: true, types: [] }),
      getScriptFileNames: () => [file],
      getScriptVersion: (path) => (path === file ? text : ''),
      getScriptSnapshot: (path) => ts.ScriptSnapshot.fromString(readFile(path) ?? ''),
      getCurrentDirectory: () => root,
      getDefaultLibFileName: ts.getDefaultLibFilePath,
      fileExists: (path) => path === file || ts.sys.fileExists(path),
      readFile,
    });
  });

  afterAll(() => service.dispose());

  /** The declarations behind the exports of an entry, by name. */
  function exportsOf(entry: string): Map<string, ts.Declaration | undefined> {
    text = [STORE, ...OLD_ENTRIES].map((each, index) => `import * as entry${index} from '${each}';`).join('\n');
    const program = service.getProgram()!;
    const checker = program.getTypeChecker();
    const imports = program.getSourceFile(file)!.statements.filter(ts.isImportDeclaration);
    const { moduleSpecifier } = imports[[STORE, ...OLD_ENTRIES].indexOf(entry)]!;
    const symbols = checker.getExportsOfModule(checker.getSymbolAtLocation(moduleSpecifier)!);
    return new Map(symbols.map((symbol) => [symbol.name, checker.getAliasedSymbol(symbol).declarations?.[0]]));
  }

  /** Imports every export of an entry, and returns the names that the editor strikes through. */
  function struckThrough(entry: string): string[] {
    text = `import { ${[...exportsOf(entry).keys()].join(', ')} } from '${entry}';`;
    expect(service.getSemanticDiagnostics(file)).toEqual([]);
    const deprecations = service.getSuggestionDiagnostics(file).filter(({ reportsDeprecated }) => reportsDeprecated);
    return deprecations.map(({ start, length }) => text.slice(start, start + length)).sort();
  }

  test('are not deprecated', () => {
    expect(exportsOf(STORE).get('LockStore')?.getSourceFile().fileName).toContain(`/dist/${format}/store/`);
    expect(struckThrough(STORE)).toEqual([]);
  });

  test.each(OLD_ENTRIES)('are the same declarations as in %s', (entry) => {
    const [store, old] = [exportsOf(STORE), exportsOf(entry)];
    expect([...store.keys()].filter((name) => !store.get(name) || store.get(name) !== old.get(name))).toEqual([]);
  });

  test.each(OLD_ENTRIES)('are struck through in %s, except those that applications need', (entry) => {
    const names = [...exportsOf(STORE).keys()];
    const moved = names.filter((name) => !ALSO_FOR_APPS.includes(name)).sort();
    expect(moved).toEqual(expect.arrayContaining(['LockStore', 'NO_INBOX']));
    const struck = struckThrough(entry);
    expect(struck.filter((name) => names.includes(name))).toEqual(moved);
    expect(struck).not.toContain('MemoryLockStore');
  });

  // TypeScript's hover shows only the tags of the final declaration, so the note is reached through the diagnostic.
  test.each(OLD_ENTRIES)('have a deprecation note in %s that names the new entry', (entry) => {
    text = `import { NO_INBOX, type LockStore } from '${entry}';`;
    const notes = service
      .getSuggestionDiagnostics(file)
      .filter(({ reportsDeprecated }) => reportsDeprecated)
      .flatMap(({ relatedInformation = [] }) => relatedInformation)
      .map(({ file: declarations, start = 0, length = 0 }) => declarations?.text.slice(start, start + length));
    expect(notes).toEqual([expect.stringContaining(STORE), expect.stringContaining(STORE)]);
  });
});

describe.each(['require', 'import'])('nestjs-redis-lock/store, loaded with %s', (load) => {
  async function evaluate(body: string): Promise<unknown> {
    const source = `(async () => { ${body} })().then((result) => console.log(JSON.stringify(result)));`;
    const args = ['--no-warnings', '--input-type=commonjs', '-e', source];
    return JSON.parse((await promisify(execFile)(process.execPath, args, { cwd: root })).stdout);
  }

  test('has the same values as the other entries', async () => {
    const result = await evaluate(`
      const store = await ${load}('${STORE}');
      const others = [];
      for (const entry of ${JSON.stringify([STORE, ...OLD_ENTRIES])}) others.push(require(entry), await import(entry));
      const names = Object.keys(store);
      return { names, different: names.filter((name) => others.some((other) => other[name] !== store[name])) };`);
    expect(result).toEqual({ names: expect.arrayContaining(['LockUnavailableError', 'NO_INBOX']), different: [] });
  });

  // A CommonJS package is in `require.cache` even if an ES module imported it. Nest itself may be ESM, but it always
  // loads reflect-metadata.
  test('loads neither Nest nor ioredis', async () => {
    const result = await evaluate(`
      const loaded = () => ['ioredis', 'reflect-metadata'].filter((name) =>
        Object.keys(require.cache).some((path) => path.split(require('node:path').sep).includes(name)));
      await ${load}('${STORE}');
      const afterStore = loaded();
      await ${load}('nestjs-redis-lock');
      return { afterStore, afterMain: loaded() };`);
    expect(result).toEqual({ afterStore: [], afterMain: ['ioredis', 'reflect-metadata'] });
  });
});
