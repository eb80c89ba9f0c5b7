// For `node --import`: loads the library from its source, so that an edit needs no build and breakpoints work.
//
// In the nest-cli.json beside this file:
// - The library's sources are "assets" only so that Nest restarts the app when they change. Nothing reads the copies.
//   `node --watch` would miss edits on Linux once an editor has replaced the file.
// - `exec` replaces the shell, so that a restart waits until the app has freed its ports.
import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { transformFileSync } from '@swc/core';
import { SWC_OPTIONS } from '../../testkit/swc-options.ts';

const SOURCE = new URL('../../libs/redis-lock/src', import.meta.url).href;

registerHooks({
  resolve(specifier, context, next) {
    const entry = /^nestjs-redis-lock(\/\w+)?$/.exec(specifier);
    if (entry) return next(`${SOURCE}${entry[1] ?? ''}/index.ts`);
    const isOwn = specifier.startsWith('.') && context.parentURL?.startsWith(SOURCE);
    return next(isOwn ? specifier.replace(/\.js$/, '.ts') : specifier);
  },
  load(url, _context, next) {
    if (!url.startsWith(SOURCE)) return next(url);
    const { code } = transformFileSync(fileURLToPath(url), { ...SWC_OPTIONS, sourceMaps: 'inline' });
    return { format: 'module', source: code, shortCircuit: true };
  },
});
