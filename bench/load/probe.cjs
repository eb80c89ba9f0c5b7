// Loads what every Nest app has loaded, then the library, and prints the CPU time and memory of both.
const load = process.argv[2] === 'require' ? require : (/** @type {string} */ name) => import(name);

/** @param {string[]} names */
async function measure(names) {
  const from = process.cpuUsage();
  for (const name of names) await load(name);
  const { user, system } = process.cpuUsage(from);
  globalThis.gc?.();
  const { rss, heapUsed } = process.memoryUsage();
  return { ms: (user + system) / 1000, rss, heapUsed };
}

void (async () => {
  const { user, system } = process.cpuUsage();
  const base = await measure(['reflect-metadata', '@nestjs/common', '@nestjs/core', 'ioredis']);
  const own = await measure(process.argv.slice(3));
  const baseMs = (user + system) / 1000 + base.ms;
  process.stdout.write(
    JSON.stringify([baseMs, own.ms, own.ms / baseMs, (own.heapUsed - base.heapUsed) / 1e6, (own.rss - base.rss) / 1e6]),
  );
})();
