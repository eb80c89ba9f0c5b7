import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import ts from 'typescript';

const root = join(import.meta.dirname, '../..');

const TAGS = new Set(
  'default deprecated example packageDocumentation param remarks returns see throws typeParam'.split(' '),
);

/** The tags of the doc comments in each declaration file of the package, as an editor reads them. */
const tags = readdirSync(join(root, 'dist'), { recursive: true, encoding: 'utf8' })
  .filter((file) => /\.d\.[cm]?ts$/.test(file))
  .flatMap((file) => {
    const text = readFileSync(join(root, 'dist', file), 'utf8');
    const found: { file: string; name: string; text: string }[] = [];
    const visit = (node: ts.Node): void => {
      for (const { tagName, comment } of ts.isJSDoc(node) ? (node.tags ?? []) : []) {
        found.push({ file, name: tagName.text, text: ts.getTextOfJSDocComment(comment) ?? '' });
      }
      if (!ts.isJSDoc(node)) node.getChildren().forEach(visit);
    };
    visit(ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true));
    return found;
  });

const examples = tags.filter(({ name }) => name === 'example');

test('no decorator or package name is read as a tag', () => {
  expect(tags.filter(({ name }) => !TAGS.has(name))).toEqual([]);
});

test('every example is a whole code block', () => {
  expect(examples.length).toBeGreaterThan(10);
  expect(examples.filter(({ text }) => !/```\w*\n[^]+\n\s*```$/.test(text.trim()))).toEqual([]);
});

describe.each(['mts', 'cts'])('In a .%s file, the hover', (extension) => {
  const DECORATORS =
    'CronLocked FencedHandler IdempotencyKey Idempotent IdempotentHandler Leader LockDefaults Locked LockedHandler'.split(
      ' ',
    );
  const file = join(root, `app.${extension}`);
  const source = `import { ${DECORATORS.join(', ')}, } from 'nestjs-redis-lock';
    import { LockHealthIndicator, } from 'nestjs-redis-lock/terminus';`;
  const read = (path: string): string | undefined => (path === file ? source : ts.sys.readFile(path));
  const service = ts.createLanguageService({
    ...ts.sys,
    // The peers' types would take most of the time.
    fileExists: (path) => !path.includes('/node_modules/') && ts.sys.fileExists(path),
    useCaseSensitiveFileNames: () => ts.sys.useCaseSensitiveFileNames,
    getCompilationSettings: () => ({ module: ts.ModuleKind.NodeNext, noLib: true, types: [] }),
    getDefaultLibFileName: ts.getDefaultLibFilePath,
    getScriptFileNames: () => [file],
    getScriptVersion: () => '1',
    getScriptSnapshot: (path) => ts.ScriptSnapshot.fromString(read(path) ?? ''),
  });

  /** The example as an editor shows it: Markdown removes each `>` of a block quote, and one space after it. */
  function exampleOf(name: string): string {
    const hover = service.getQuickInfoAtPosition(file, source.indexOf(` ${name},`) + 1);
    const [, quoted = ''] = /^>```ts\n((?:>.*\n)+)>```$/m.exec(ts.displayPartsToString(hover?.documentation)) ?? [];
    return quoted.replaceAll(/^> ?/gm, '');
  }

  test.each(DECORATORS)('of @%s has a whole example, which compiles when it is copied', (name) => {
    const code = exampleOf(name).replaceAll('…', '');
    const { outputText, diagnostics } = ts.transpileModule(code.includes('class ') ? code : `class App {${code}}`, {
      compilerOptions: { experimentalDecorators: true },
      reportDiagnostics: true,
    });
    expect(code).toMatch(new RegExp(`(^|\\()@${name}\\(`, 'm'));
    expect(diagnostics).toEqual([]);
    expect(outputText).toMatch(new RegExp(`__decorate\\(\\[[^]*\\b${name}\\(`));
  });

  test("of the health indicator keeps Nest's decorators, and the indentation", () => {
    expect(exampleOf('LockHealthIndicator')).toBe(
      "@Get('ready')\n@HealthCheck()\nready() {\n  return this.health.check([() => this.locks.isHealthy()]);\n}\n",
    );
  });
});
