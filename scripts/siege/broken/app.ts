const dist = new URL('../../../apps/flash-sale/dist/', import.meta.url);

/**
 * Imports a module of the built app. The app gets the same instance, so patching the module patches the app.
 *
 * @param {string} path
 * @returns {Promise<any>}
 */
export function moduleOfApp(path) {
  return import(new URL(path, dist).href);
}
