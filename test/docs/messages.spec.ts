import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { WARNING_CODES } from '../../libs/redis-lock/src/shared/warning-codes.js';
import { sections, table } from './markdown.js';
import { readPage } from './pages.js';

/** The source of the library, with its long texts in one piece. */
const source = readdirSync(join(import.meta.dirname, '../../libs/redis-lock/src'), {
  recursive: true,
  withFileTypes: true,
})
  .filter(({ name }) => name.endsWith('.ts') && !name.endsWith('.spec.ts'))
  .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8'))
  .join('\n')
  .replace(/['"`] \+\s+['"`]/g, '');

const PLACES = [
  { title: '`LOCK_UNAVAILABLE`', inChinese: '`LOCK_UNAVAILABLE`' },
  { title: '`LOCK_ARGUMENT`', inChinese: '`LOCK_ARGUMENT`' },
];

/** The tables of a section. A second-level section includes its subsections. */
function tables(page: string, title: string): ReturnType<typeof table>[] {
  const text = readPage(page);
  const chapter = text.split(/^(?=## )/mu).find((part) => part.startsWith(`## ${title}\n`));
  const parts = chapter === undefined ? [sections(text).get(title) ?? ''] : [...sections(chapter).values()];
  return parts.map((part) => table(part));
}

/** The messages of those tables. */
function messages(page: string, title: string): string[] {
  return tables(page, title).flatMap(({ head, rows }) => {
    const column = Math.max(0, head.indexOf('Message'), head.indexOf('消息'));
    return rows.map((cells) => cells[column] ?? '');
  });
}

/** What a cell quotes: several messages, and each with parts left out. */
function quoted(message: string): string[] {
  const parts = message.replaceAll('`', '').split(/…|, |\d+/u);
  return parts.map((part) => part.trim()).filter((part) => /\w/u.test(part));
}

test.each(PLACES)('every message listed under $title exists in the library', ({ title, inChinese }) => {
  const all = messages('docs/errors.md', title);
  expect(all.length).toBeGreaterThan(10);
  expect(all.flatMap(quoted).filter((text) => !source.includes(text))).toEqual([]);
  expect(messages('docs/zh/errors.md', inChinese)).toEqual(all);
});

test('every message listed under `LOCK_TRANSACTION` exists in the library', () => {
  const all = messages('docs/errors.md', '`LOCK_TRANSACTION`');
  expect(all).toHaveLength(9);
  expect(all.filter((text) => !source.includes(text))).toEqual([]);
  expect(messages('docs/zh/errors.md', '`LOCK_TRANSACTION`')).toEqual(all);
});

test.each([
  ['docs/errors.md', 'Warnings in the log', 'Never'],
  ['docs/zh/errors.md', '日志中的警告', '从不'],
])('%s lists every warning code, and whether it can throw', (page, title, never) => {
  const rows = tables(page, title).flatMap((each) => each.rows);
  const listed = rows.map(([code = '', throws]) => [code.replaceAll('`', ''), throws === never]);
  expect(listed).toEqual(Object.entries(WARNING_CODES).map(([code, kind]) => [code, kind === 'notice']));
});
