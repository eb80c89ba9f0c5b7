import * as nodeModule from 'node:module';

type Exports = Readonly<Record<string, unknown>>;

/**
 * The exports of the CommonJS files that the app has loaded, and whose path matches. A bundle hides its packages from this.
 * It reads the whole module cache.
 */
export function loadedExports(path: RegExp): Exports[] {
  return loadedFiles()(path);
}

/** Like {@link loadedExports}, for several searches. A large app has thousands of files, which this lists only once. */
export function loadedFiles(): (path: RegExp) => Exports[] {
  // webpack would replace a direct call with `undefined`. `getBuiltinModule` could bypass Jest's own cache.
  const { cache } = Reflect.get(nodeModule, 'createRequire')(process.execPath);
  const files = Object.keys(cache);
  return (path) => files.filter((each) => path.test(each)).map((each) => Object(cache[each]?.exports) as Exports);
}
