import { fileURLToPath } from 'node:url';
import { Child } from '../../testkit/child.ts';
import type { Cleanup } from '../../testkit/cleanup.ts';
import { startRedis } from '../../testkit/servers/index.ts';
import type { roles } from './roles.ts';

const node = fileURLToPath(new URL('node.ts', import.meta.url));
const hostName = new URL('host-name.ts', import.meta.url).href;

export type Site = 'shop' | 'crowd' | 'quiet';

/** The role of each process, by site and host name. A site's first process serves its page. */
const SITES: Record<Site, Record<string, keyof typeof roles>> = {
  shop: { 'web-1': 'web', 'web-2': 'web', 'web-3': 'web', 'worker-1': 'worker', 'worker-2': 'stuck' },
  crowd: { 'web-1': 'crowd' },
  quiet: { 'web-1': 'idle' },
};

/**
 * Starts a private Redis with all sites, each under a prefix of its own.
 *
 * @returns the URL of each site's page
 */
export async function openShop(cleanup: Cleanup): Promise<Record<Site, string>> {
  const redis = await startRedis();
  cleanup.add(() => redis.stop());
  const opened = Object.entries(SITES).map(async ([site, hosts]) => {
    const nodes = Object.entries(hosts).map(([host, role]) => {
      const env = { ...process.env, REDIS_URL: redis.url, LOCK_PREFIX: site, SHOP_HOST: host, SHOP_ROLE: role };
      const child = new Child(process.execPath, ['--import', hostName, node], { env });
      cleanup.add(() => child.stop());
      return child.printed(/Open (\S+)/);
    });
    const [first] = await Promise.all(nodes);
    return [site, first?.[1] ?? ''];
  });
  return Object.fromEntries(await Promise.all(opened));
}
