import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../../testkit/run.mjs';

const FILE = /^<!-- file: \w+\/(\S+) -->\n(?:<!-- [^\n]+ -->\n)*\n```ts\n(.*?)^```$/gms;
/** An alternative that needs `@nestjs/config`. It's only marked as a file so that it can import from the app. */
const ALTERNATIVE = 'src/configured.module.ts';
const DIFF = /^```diff\n \/\/ (src\/\S+)\n(.*?)^```$/gms;

/**
 * A line to add to an existing file, and its neighbours in the page's diff.
 *
 * @typedef {{ code: string, path: string, above: string, below: string }} Line
 */

/**
 * Adapts code to the style that the Nest CLI generates for this kind of app. In CommonJS, relative imports have no
 * extension.
 *
 * @param {{ esm: boolean, runner: string }} app
 * @param {string} code
 */
export function inStyleOf({ esm, runner }, code) {
  const style = runner === 'vitest' ? code.replace("'@jest/globals'", "'vitest'") : forJest(code);
  return esm ? style : style.replace(/(from '\.[^']*)\.js'/g, "$1'");
}

/** Converts a Vitest spec to Jest, as the testing guide describes. @param {string} code */
export function forJest(code) {
  return code.replace(" vi } from 'vitest'", " jest as vi } from 'vitest'").replace("'vitest'", "'@jest/globals'");
}

/**
 * Extracts the code that a docs page tells the reader to add to an app from `nest new`.
 *
 * @param {string} page
 * @returns {Promise<{ files: [path: string, code: string][], lines: Line[] }>} `files` holds complete files
 */
export async function readPageApp(page) {
  const text = await readFile(join(root, page), 'utf8');
  const files = [...text.matchAll(FILE)]
    .filter(([, path]) => path !== ALTERNATIVE)
    .map(([, path = '', code = '']) => /** @type {[string, string]} */ ([path, code]));
  const lines = [...text.matchAll(DIFF)].flatMap(([, path = '', diff = '']) => addedLines(path, diff));
  return { files, lines };
}

/** @param {string} path @param {string} diff @returns {Line[]} */
function addedLines(path, diff) {
  const rows = diff.split('\n');
  const codeAt = (/** @type {number} */ index) => (rows[index] ?? '').replace(/^\+| \/\/ .*/g, '').trim();
  return rows.flatMap((row, index) =>
    row.startsWith('+') ? { path, code: codeAt(index), above: codeAt(index - 1), below: codeAt(index + 1) } : [],
  );
}

/**
 * Adds a line where the page shows it: at the top, first in a list, or before a call.
 *
 * @param {string} text of a file as `nest new` generates it
 * @param {Line} line
 * @throws if the file has no such place.
 */
export function addLine(text, line) {
  const changed = insert(text, line);
  if (changed === text) throw new Error(`There is no place for "${line.code}" in ${line.path}:\n${text}`);
  return changed;
}

/** @param {string} text @param {Line} line */
function insert(text, { code, above, below }) {
  if (above === '' && below === '') return `${code}\n${text}`;
  if (above.endsWith('[')) return text.replace(above, (list) => list + code);
  const [call] = /[\w.]+\(/.exec(below) ?? [];
  return text.replace(/^.*$/gm, (line) => (call && line.includes(call) ? `  ${code}\n${line}` : line));
}
