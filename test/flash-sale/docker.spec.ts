import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { readConfig } from '../../apps/flash-sale/src/config/app-config.js';

const root = new URL('../../', import.meta.url);
const here = (path: string): boolean => existsSync(fileURLToPath(new URL(path, root)));
const read = (path: string): string => readFileSync(new URL(path, root), 'utf8');

interface Service {
  readonly profiles?: string[];
  readonly ports: string[];
  readonly build?: { dockerfile: string };
  readonly environment?: Record<string, string>;
}

describe('compose.yaml', () => {
  const text = read('compose.yaml');
  const { services } = parse(text, { merge: true }) as { services: Record<string, Service> };

  test('starts the two servers at the documented addresses, and the three nodes only on request', () => {
    const [, redis, mariadb] =
      /REDIS_URL=redis:\/\/(\S+) DATABASE_URL=mysql:\/\/root@(\S+)\/flash_sale/.exec(text) ?? [];
    const started = Object.entries(services).map(([name, { ports, profiles }]) => [name, ports, profiles]);
    expect(started).toEqual([
      ['redis', [`${redis}:6379`], undefined],
      ['mariadb', [`${mariadb}:3306`], undefined],
      ...[1, 2, 3].map((i) => [`node-${i}`, [`127.0.0.1:300${i}:3000`], ['nodes']]),
    ]);
  });

  test('gives the nodes a valid configuration that points to its own servers', () => {
    const { build, environment = {} } = services['node-1'] ?? {};
    expect(here(build?.dockerfile ?? '?')).toBe(true);
    const { ADMIN_PASSWORD, ...fixed } = environment;
    expect(ADMIN_PASSWORD).toBe('${ADMIN_PASSWORD:-}');
    expect(readConfig(fixed)).toMatchObject(fixed);
    expect([fixed.REDIS_URL, fixed.DATABASE_URL].map((url) => new URL(`${url}`).hostname)).toEqual([
      'redis',
      'mariadb',
    ]);
  });
});

describe('The Dockerfile', () => {
  const dockerfile = read('apps/flash-sale/Dockerfile');

  test('copies and starts only files that exist', () => {
    const copies = [...dockerfile.matchAll(/^COPY (?:--from=\w+ )?(.+) \S+$/gm)];
    const [, started] = /^CMD \["node", "(.+)"\]$/m.exec(dockerfile) ?? [];
    const paths = [...copies.flatMap(([, from]) => `${from}`.split(' ')), `${started}`];
    expect(paths.filter((path) => !here(path.replace(/^\/app\//, '')))).toEqual([]);
  });

  test('opens the app to the ports that a container publishes', () => {
    const [, HOST] = /^ENV HOST=(.+)$/m.exec(dockerfile) ?? [];
    expect(readConfig({ HOST }).HOST).toBe('0.0.0.0');
  });

  test('copies every part of the app except its sources', () => {
    const sources = ['Dockerfile', 'node_modules', 'src', 'test', 'tsconfig.json', 'tsconfig.page.json'];
    const needed = readdirSync(new URL('apps/flash-sale', root)).filter(
      (name) => !sources.includes(name) && !name.endsWith('.md'),
    );
    expect(needed).toEqual(expect.arrayContaining(['dist', 'package.json']));
    for (const name of needed) expect(dockerfile).toMatch(new RegExp(`^COPY .*apps/flash-sale/${name} `, 'm'));
  });
});
