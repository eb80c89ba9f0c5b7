/**
 * The URL of the compiled file, which the build puts into `dist/esm` or `dist/cjs`. It's a constant of its own because
 * webpack and Vite rewrite `new URL(…, import.meta.url)`.
 */
export const moduleUrl: string = import.meta.url;
