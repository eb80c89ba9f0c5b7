import { join } from 'node:path';
import { root } from './run.mjs';

/**
 * The environment for a TypeScript program that is started many times. Node takes 0.1 to 0.5 s to remove its types, unless
 * they're cached. Leave it out if the program loads a patched copy of the library, since each copy would add to the cache.
 */
export const COMPILE_CACHE = { NODE_COMPILE_CACHE: join(root, 'node_modules/.cache/node') };
