import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from '@jest/globals';
import { readPage } from './pages.js';

const root = join(import.meta.dirname, '../..');

/** The numbers in the titles of all tests: `case 9: …`, or `case 37, 38: …`. */
function tested(): number[] {
  const specs = ['test', 'libs/redis-lock/src'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.spec.ts'))
      .map((name) => readFileSync(join(root, folder, name), 'utf8')),
  );
  const titles = specs.flatMap((spec) => [...spec.matchAll(/['"`]case (?<numbers>\d+(?:, \d+)*): /gu)]);
  return numbersIn(titles.flatMap(({ groups }) => groups?.['numbers']?.split(', ') ?? []));
}

function numbersIn(texts: readonly string[]): number[] {
  return [...new Set(texts.map(Number))].sort((one, other) => one - other);
}

it('docs/how-it-is-tested.md lists exactly the cases that are tested', () => {
  const rows = [...readPage('docs/how-it-is-tested.md').matchAll(/^\| (?<number>\d+) +\|/gmu)];
  expect(numbersIn(rows.map(({ groups }) => groups?.['number'] ?? ''))).toEqual(tested());
  expect(rows.length).toBe(tested().length);
});
