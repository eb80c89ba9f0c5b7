import { posix } from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { codeBlocks, links } from './markdown.js';
import { isUntranslated, originals, pages, readPage, translationOf } from './pages.js';

/** The pages that have a counterpart in Chinese. The page on npm has none. */
const translated = originals.filter((page) => !isUntranslated(page) && !page.startsWith('libs/'));

/** How a page is built, less its words: its headings, tables, lists, blocks and paragraphs in their order, each as a sign. */
function shape(page: string): string[] {
  const lines = readPage(page)
    .replace(/^```.*?^```$/gmsu, '{code}')
    .split('\n');
  return lines.flatMap((line, index) => {
    const [sign = ''] = /^(?:#{1,6} |\|| *(?:-|\d+\.) |> |\{code\})/u.exec(line) ?? [];
    if (sign === '|') return [`|${line.split(/(?<!\\)\|/u).length}`];
    if (sign !== '') return sign === '> ' ? [] : [sign];
    // Lines are broken elsewhere in each language; paragraphs are not.
    return line !== '' && (lines[index - 1] ?? '') === '' ? ['paragraph'] : [];
  });
}

/** A diagram less its words: who is in it, and what leads where. */
function wordless(diagram: string): string {
  return diagram.replace(/(?:: | as ).*$/gmu, '');
}

/** What a reader must find in both: the names of options, calls, keys and values. */
function names(page: string): string[] {
  const text = readPage(page).replace(/^```.*?^```$/gmsu, '');
  const spans = [...text.matchAll(/(`+)(?!`)(?<code>.*?)(?<!`)\1(?!`)/gsu)].map(({ groups }) => groups?.['code'] ?? '');
  // Where a word of the language stands in it, it is no name.
  const plain = spans.map((code) => code.replace(/\s+/gu, ' ').trim()).filter((code) => /^[ -~…]+$/u.test(code));
  return [...new Set(plain)].sort();
}

/** The figures in the words of a page. */
function figures(page: string): string[] {
  const words = readPage(page)
    .replace(/^```.*?^```$/gmsu, '')
    .replace(/(`+)(?!`).*?(?<!`)\1(?!`)|\]\([^)]*\)/gsu, ' ');
  return [...new Set(words.match(/\d(?:[\d,.]*\d)?/gu))].sort();
}

describe.each(translated)('%s in Chinese', (page) => {
  const chinese = translationOf(page);

  it('exists, and the two pages link to each other', () => {
    expect(pages).toContain(chinese);
    expect(links(readPage(page))[0]).toBe(posix.relative(posix.dirname(page), chinese));
    expect(links(readPage(chinese))[0]).toBe(posix.relative(posix.dirname(chinese), page));
  });

  it('has the same code, and the same pictures with translated text', () => {
    const blocks = (of: string): object[] =>
      codeBlocks('', readPage(of)).map(({ language, code, prelude }) => ({
        language,
        code: language === 'mermaid' ? wordless(code) : code,
        prelude,
      }));
    expect(blocks(chinese)).toEqual(blocks(page));
  });

  it('has the same headings, tables, lists and paragraphs in the same order', () => {
    expect(shape(chinese)).toEqual(shape(page));
  });

  it('names the same options, calls and values', () => {
    expect(names(chinese)).toEqual(names(page));
  });

  it('has the same figures', () => {
    expect(figures(chinese)).toEqual(figures(page));
  });

  it('links to the Chinese pages where they exist', () => {
    const [, ...targets] = links(readPage(chinese)).map((target) =>
      posix.normalize(posix.join(posix.dirname(chinese), target.replace(/#.*/u, ''))),
    );
    expect(targets.filter((target) => translated.includes(target))).toEqual([]);
  });
});

describe('the pages in Chinese', () => {
  it('each have an English original', () => {
    const chinese = pages.filter((page) => page.includes('zh'));
    expect(chinese).toEqual(
      translated.map(translationOf).sort((one, other) => pages.indexOf(one) - pages.indexOf(other)),
    );
  });
});
