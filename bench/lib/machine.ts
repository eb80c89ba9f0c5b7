import { existsSync, readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { bench } from './options.ts';

/**
 * What the figures were measured on and with.
 *
 * @param lib the library's package folder
 */
export async function machineOf(url: string, lib: string): Promise<Record<string, string>> {
  const redis = new Redis(url);
  const info = await redis.info('server');
  redis.disconnect();
  const { dependencies } = JSON.parse(readFileSync(join(bench, 'package.json'), 'utf8'));
  const [cpu] = cpus();
  const manifest = join(lib, 'package.json');
  return {
    library: existsSync(manifest) ? JSON.parse(readFileSync(manifest, 'utf8')).version : '?',
    node: process.versions.node,
    'redis-server': /^redis_version:(\S+)/m.exec(info)?.[1] ?? '?',
    cpu: `${cpus().length} × ${cpu?.model.trim() ?? '?'}`,
    ...dependencies,
  };
}
