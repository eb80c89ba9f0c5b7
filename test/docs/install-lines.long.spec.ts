import { expect, test } from '@jest/globals';
import { appRows } from '../../scripts/matrix/rows.ts';
import { pages, readPage } from './pages.js';

test.each(['@nestjs/schedule', '@nestjs/terminus', '@nestjs/config'])(
  'the manual names the version of %s that the matrix tests on each Nest',
  (name) => {
    const tested = appRows.flatMap((row) => {
      const packages: Partial<Record<string, string>> = row.packages;
      const [own, nest] = [packages[name], packages['@nestjs/core']].map((version) => version?.split('.')[0]);
      return own === undefined ? [] : `${own} (Nest ${nest})`;
    });
    for (const page of ['docs/versions.md', 'docs/zh/versions.md']) {
      const row = readPage(page)
        .split('\n')
        .find((line) => line.startsWith(`| \`${name}\``));
      expect(row).toContain([...new Set(tested)].join(', '));
    }
  },
);

test.each(pages)("%s installs none of Nest's packages without a version", (page) => {
  expect(readPage(page).match(/(install|add|npm i|安装)\s*`?@nestjs\/[\w-]+(?![\w@-])/giu)).toBeNull();
});

test('the row nest11-cjs runs the scheduler that getting started advises', () => {
  const [, advised] = /`@(\d+)` for Nest 11/.exec(readPage('docs/getting-started.md')) ?? [];
  expect(appRows.find((row) => row.name === 'nest11-cjs')?.packages).toMatchObject({
    '@nestjs/schedule': expect.stringMatching(`^${advised}\\.`),
  });
});
