const dist = new URL('../../../apps/flash-sale/dist/', import.meta.url);

/** Imports a module of the built app. The app gets the same instance, so patching the module patches the app. */
export function moduleOfApp(path: string): Promise<any> {
  return import(new URL(path, dist).href);
}
