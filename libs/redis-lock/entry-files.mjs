// Writes the files that Node starts from. `require` gets the CommonJS build, because loading ES modules makes Node scan
// all of their CommonJS peers for export names, which takes longer than the library itself. `import` gets the ES modules.
// In a process that does both, the build that was loaded first serves both, so that the app sees each class once.
import { writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';

/**
 * @param {string} out the package's `dist`
 * @param {Map<string, string[]>} exportsByEntry the names that each entry exports, such as those of `core/index`
 */
export function writeEntryFiles(out, exportsByEntry) {
  writeFileSync(
    join(out, 'cjs/loaded.js'),
    "// The build that this process uses: 'cjs' or 'esm', whichever was loaded first.\nexports.format = undefined;\n",
  );
  for (const [entry, names] of exportsByEntry) {
    const folder = posix.dirname(entry);
    const dist = posix.relative(posix.join('/esm', folder), '/');
    writeFileSync(join(out, 'cjs', folder, 'entry.js'), forRequire(dist, entry));
    writeFileSync(join(out, 'esm', folder, 'entry.js'), forImport(dist, entry, names));
  }
}

/** @param {string} dist @param {string} entry */
function forRequire(dist, entry) {
  return `'use strict';
const loaded = require('${dist}/cjs/loaded.js');

loaded.format ??= 'cjs';
if (loaded.format === 'esm') module.exports = require('${dist}/esm/${entry}.js');
else module.exports = require('./index.js');
`;
}

/** @param {string} dist @param {string} entry @param {string[]} names */
function forImport(dist, entry, names) {
  return `import { createRequire } from 'node:module';
import loaded from '${dist}/cjs/loaded.js';
import * as esm from './index.js';

loaded.format ??= 'esm';
export const {
${names.map((name) => `  ${name},`).join('\n')}
} = loaded.format === 'esm' ? esm : createRequire(import.meta.url)('${dist}/cjs/${entry}.js');
`;
}
