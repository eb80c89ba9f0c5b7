/** V8's own class. One that an app has put in its place, such as Bluebird, loses async stack traces and contexts. */
export const NativePromise = (async (): Promise<void> => undefined)().constructor as PromiseConstructor;
