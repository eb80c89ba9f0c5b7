import { execFile } from 'node:child_process';
import { join, posix } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { links } from '../docs/markdown.js';
import { readPage } from '../docs/pages.js';

const isScreenshot = (path: string): boolean => path.startsWith('docs/images/');

test('the links in the installed READMEs and within the manual resolve', async () => {
  const args = ['pack', '--dry-run', '--json', '--ignore-scripts'];
  const { stdout } = await promisify(execFile)('npm', args, { cwd: join(import.meta.dirname, '../..') });
  const files = (JSON.parse(stdout) as [{ files: { path: string }[] }])[0].files.map(({ path }) => path);
  const all = files
    .filter((page) => page.endsWith('.md'))
    .flatMap((page) => {
      const text = readPage(page);
      const images = [...text.matchAll(/\bsrc(?:set)?="([^"]+)"/gu)].map(([, image = '']) => image);
      return [...links(text), ...images]
        .filter((link) => !/^(?:\w+:|#)/u.test(link))
        .map((link) => ({ page, target: posix.join(posix.dirname(page), link.replace(/#.*/u, '')) }));
    });
  // Other pages also link to source files, which only a clone has.
  const needed = all.filter(({ page, target }) => page.startsWith('README') || /^docs\/|^[^/]+\.md$/u.test(target));
  expect(needed.length).toBeGreaterThan(100);
  // The screenshots would be over a third of the tarball.
  expect(files.filter(isScreenshot)).toEqual([]);
  expect(needed.filter(({ target }) => !files.includes(target) && !isScreenshot(target))).toEqual([]);
}, 120_000);
