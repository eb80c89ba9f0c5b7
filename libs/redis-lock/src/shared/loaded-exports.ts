import * as nodeModule from 'node:module';

/**
 * The exports of the CommonJS files that the app has loaded, and whose path matches. A bundle hides its packages from this.
 * It reads the whole module cache.
 */
export function loadedExports(path: RegExp): Readonly<Record<string, unknown>>[] {
  // webpack would replace a direct call with `undefined`. `getBuiltinModule` could bypass Jest's own cache.
  const { cache } = Reflect.get(nodeModule, 'createRequire')(process.execPath);
  return Object.keys(cache).flatMap((each) =>
    path.test(each) ? [Object(cache[each]?.exports) as Record<string, unknown>] : [],
  );
}
