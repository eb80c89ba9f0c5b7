import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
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

test('a decorator that is copied from an example compiles', () => {
  const { text = '' } = examples.find(({ file }) => file.endsWith('idempotent.decorator.d.ts')) ?? {};
  const code = text.replaceAll(/```\w*|…/gu, '');
  const { outputText, diagnostics } = ts.transpileModule(`class Payments {${code}}`, {
    compilerOptions: { experimentalDecorators: true },
    reportDiagnostics: true,
  });
  expect(diagnostics).toEqual([]);
  expect(outputText).toContain("Idempotent('payment:<event.id>'");
});
