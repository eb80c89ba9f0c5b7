import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import type { RedisServer } from '../../../testkit/servers/index.ts';

/** The Redis user's permissions from docs/redis-setups.md, adapted to another prefix than `lock`. */
export function documentedPermissions(prefix: string): string[] {
  const page = readFileSync(new URL('../../../docs/redis-setups.md', import.meta.url), 'utf8');
  const [, rights = ''] = /ACL SETUSER locks on >password (.*)/.exec(page) ?? [];
  return rights.replaceAll('lock:*', `${prefix}:*`).split(' ');
}

/** Creates a user with the password `secret` on each server. */
export async function makeUser(
  servers: readonly RedisServer[],
  name: string,
  rights: readonly string[],
): Promise<void> {
  await Promise.all(
    servers.map(async ({ url }) => {
      const redis = new Redis(url);
      await redis.call('ACL', 'SETUSER', name, 'reset', 'on', '>secret', ...rights);
      await redis.call('ACL', 'LOG', 'RESET');
      redis.disconnect();
    }),
  );
}

/** The commands that the servers' ACLs have refused, and for which user. */
export async function refusals(servers: readonly RedisServer[]): Promise<unknown[]> {
  const logs = await Promise.all(
    servers.map(async ({ url }) => {
      const redis = new Redis(url);
      const log = (await redis.call('ACL', 'LOG')) as unknown[];
      redis.disconnect();
      return log;
    }),
  );
  return logs.flat();
}

/** Gives a user a new password and ends its connections, as a service does when a token expires. */
export async function rotatePassword(servers: readonly RedisServer[], password: string, user = 'app'): Promise<void> {
  for (const { url } of servers) {
    const redis = new Redis(url);
    await redis.call('ACL', 'SETUSER', user, 'reset', 'on', `>${password}`, '~*', '&*', '+@all');
    await redis.call('CLIENT', 'KILL', 'USER', user);
    redis.disconnect();
  }
}
