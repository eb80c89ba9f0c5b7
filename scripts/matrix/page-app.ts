import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../../testkit/run.mjs';

const FILE = /^<!-- file: \w+\/(src\/\S+) -->\n(?:<!-- [^\n]+ -->\n)*\n```ts\n(.*?)^```$/gms;
/** An alternative that needs `@nestjs/config`. It's only marked as a file so that it can import from the app. */
const ALTERNATIVE = 'src/configured.module.ts';
const DIFF = /^```diff\n \/\/ (src\/\S+)\n(.*?)^```$/gms;

/** A line to add to an existing file, and its neighbours in the page's diff. */
interface Line {
  code: string;
  path: string;
  above: string;
  below: string;
}

/**
 * Adapts code to the style that the Nest CLI generates for this kind of app. In CommonJS, relative imports have no
 * extension.
 */
export function inStyleOf({ esm, runner }: { esm: boolean; runner: string }, code: string) {
  const style = runner === 'vitest' ? code.replace("'@jest/globals'", "'vitest'") : forJest(code);
  return esm ? style : style.replace(/(from '\.[^']*)\.js'/g, "$1'");
}

/** Converts a Vitest spec to Jest, as the testing guide describes. */
export function forJest(code: string) {
  return code.replace(" vi } from 'vitest'", " jest as vi } from 'vitest'").replace("'vitest'", "'@jest/globals'");
}

/**
 * Extracts the code that a docs page tells the reader to add to an app from `nest new`.
 *
 * @returns `files` holds complete files
 */
export async function readPageApp(page: string): Promise<{ files: [path: string, code: string][]; lines: Line[] }> {
  const text = await readFile(join(root, page), 'utf8');
  const files = [...text.matchAll(FILE)]
    .filter(([, path]) => path !== ALTERNATIVE)
    .map(([, path = '', code = '']) => [path, code] as [string, string]);
  const lines = [...text.matchAll(DIFF)].flatMap(([, path = '', diff = '']) => addedLines(path, diff));
  return { files, lines };
}

function addedLines(path: string, diff: string): Line[] {
  const rows = diff.split('\n');
  const codeAt = (index: number) => (rows[index] ?? '').replace(/^\+| \/\/ .*/g, '').trim();
  return rows.flatMap((row, index) =>
    row.startsWith('+') ? { path, code: codeAt(index), above: codeAt(index - 1), below: codeAt(index + 1) } : [],
  );
}

/**
 * Adds a line where the page shows it: at the top, first in a list, or before a call.
 *
 * @param text of a file as `nest new` generates it
 * @throws if the file has no such place.
 */
export function addLine(text: string, line: Line) {
  const changed = insert(text, line);
  if (changed === text) throw new Error(`There is no place for "${line.code}" in ${line.path}:\n${text}`);
  return changed;
}

function insert(text: string, { code, above, below }: Line) {
  if (above === '' && below === '') return `${code}\n${text}`;
  if (above.endsWith('[')) return text.replace(above, (list) => list + code);
  const [call] = /[\w.]+\(/.exec(below) ?? [];
  return text.replace(/^.*$/gm, (line) => (call && line.includes(call) ? `  ${code}\n${line}` : line));
}
