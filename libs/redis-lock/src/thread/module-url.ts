/**
 * The URL of the compiled file, which the build puts next to `lock-watchdog.js`. It's a constant of its own because
 * webpack and Vite rewrite `new URL(…, import.meta.url)`.
 */
export const moduleUrl: string = import.meta.url;
