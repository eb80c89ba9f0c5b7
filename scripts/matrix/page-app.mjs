import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../lib/run.mjs';

const FILE = /^<!-- file: \w+\/(\S+) -->\n(?:<!-- [^\n]+ -->\n)*\n```ts\n(.*?)^```$/gms;
const LINES = /^```text\n(import .*?)^```$/gms;
const LINE = /^(\S.*?)\s+\/\/ (src\/\S+), (.+)$/gm;

/** @typedef {{ code: string, path: string, where: string }} Line a line to add to an existing file */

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
  const files = [...text.matchAll(FILE)].map(
    ([, path = '', code = '']) => /** @type {[string, string]} */ ([path, code]),
  );
  const blocks = [...text.matchAll(LINES)].map(([, block = '']) => block).join('');
  const lines = [...blocks.matchAll(LINE)].map(([, code = '', path = '', where = '']) => ({ code, path, where }));
  return { files, lines };
}

/**
 * Adds a line where the page says.
 *
 * @param {string} text of a file as `nest new` generates it
 * @param {Pick<Line, 'code' | 'where'>} line
 * @throws if the file has no such place.
 */
export function addLine(text, { code, where }) {
  const changed = insert(text, code, where);
  if (changed === text) throw new Error(`There is no place for "${code}" ${where}:\n${text}`);
  return changed;
}

/** @param {string} text @param {string} code @param {string} where */
function insert(text, code, where) {
  if (where.startsWith('at the top')) return `${code}\n${text}`;
  if (where === 'first in its `imports`') return text.replace('imports: [', (list) => list + code);
  const [, call = ''] = /^before (\S+)\(\)$/.exec(where) ?? [];
  return text.replace(/^.*$/gm, (line) => (call && line.includes(`${call}(`) ? `  ${code}\n${line}` : line));
}
