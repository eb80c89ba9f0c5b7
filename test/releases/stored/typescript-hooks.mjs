// Lets the capture use the TypeScript helpers of the specs.
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { transformFile } from '@swc/core';
import { SWC_OPTIONS } from '../../../testkit/swc-options.mjs';

/** @type {import('node:module').ResolveHook} */
export function resolve(specifier, context, next) {
  const source = specifier.replace(/\.js$/, '.ts');
  return next(specifier.startsWith('.') && existsSync(new URL(source, context.parentURL)) ? source : specifier);
}

/** @type {import('node:module').LoadHook} */
export async function load(url, _context, next) {
  if (!url.endsWith('.ts')) return next(url);
  const { code } = await transformFile(fileURLToPath(url), SWC_OPTIONS);
  return { format: 'module', source: code, shortCircuit: true };
}
