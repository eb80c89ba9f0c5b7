export default async function globalTeardown() {
  await /** @type {import('./shared-servers.mjs').Shared} */ (globalThis).leaveSharedRedis?.();
}
