import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../..');

/** Whether a page is only in English: the upgrade steps, like the changelog, and the pages about the source code. */
export function isUntranslated(page: string): boolean {
  return /^docs\/(?:upgrading\/|internals\/(?:architecture|undocumented-members)\.md)/u.test(page);
}

/** The Chinese page of an English one, whether it is there or not. */
export function translationOf(page: string): string {
  return page === 'README.md' ? 'README.zh.md' : page.replace(/^docs\//, 'docs/zh/');
}

/** The READMEs and everything below `docs`, other languages too. */
export const pages: readonly string[] = [
  'README.md',
  'README.zh.md',
  ...readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name.replaceAll('\\', '/')}`)
    .sort(),
];

/** The pages whose code is tried; that of the others is the same (`test/docs/chinese.spec.ts`). */
export const originals: readonly string[] = pages.filter((page) => !page.includes('zh'));

export function readPage(page: string): string {
  return readFileSync(join(root, page), 'utf8');
}
