// Lets the capture use the TypeScript helpers of the specs.
import { existsSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { transformFileSync } from '@swc/core';
import { SWC_OPTIONS } from '../../../testkit/swc-options.ts';

registerHooks({
  resolve(specifier, context, next) {
    const source = specifier.replace(/\.js$/, '.ts');
    return next(specifier.startsWith('.') && existsSync(new URL(source, context.parentURL)) ? source : specifier);
  },
  load(url, _context, next) {
    if (!url.endsWith('.ts')) return next(url);
    const { code } = transformFileSync(fileURLToPath(url), SWC_OPTIONS);
    return { format: 'module', source: code, shortCircuit: true };
  },
});
