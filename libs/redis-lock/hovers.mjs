// In a doc comment, TypeScript takes `@Locked` for a tag even inside a code block, and ends the example there. It doesn't
// if U+FEFF stands on both sides of the `@`. That character has no width, and is whitespace in JavaScript, so code that
// is copied from a hover still compiles.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const DOC_COMMENT = /\/\*\*[^]*?\*\//g;

/** An `@` in a code block, or before the name of a decorator or package. Those in inline code are safe. */
const NO_TAG = /```[^]*?```|`[^`\n]*`|(?<=\s)@(?=[A-Z]|[\w-]+\/)/g;

/**
 * Keeps editors from reading decorators as tags in the declarations below a folder.
 *
 * @param {string} folder
 */
export function fixHovers(folder) {
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    if (!/\.d\.[cm]?ts$/.test(name)) continue;
    const file = join(folder, name);
    writeFileSync(
      file,
      readFileSync(file, 'utf8').replace(DOC_COMMENT, (comment) => comment.replace(NO_TAG, escape)),
    );
  }
}

/** @param {string} text */
function escape(text) {
  return /^`(?!``)/.test(text) ? text : text.replace(/(?<=^|\s)@(?!\s)/g, '\uFEFF@\uFEFF');
}
