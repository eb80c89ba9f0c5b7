import assert from 'node:assert';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freePort } from '../../testkit/servers/free-port.ts';
import { root } from '../../testkit/run.mjs';
import type { Project } from './project.ts';
import type { PlainRow } from './rows.ts';
import { withRedis } from './running-app.ts';
import type { Sources } from './sources.ts';

/** Calls handlers that take no lock on each transport. The module must change no reply and no log line. */
export async function tryTransports({ packages }: PlainRow, project: Project, { tarball }: Sources) {
  for (const name of ['transports.ts', 'transport-handlers.ts'])
    project.write(name, await readFile(join(root, 'test/nest/without-locks', name), 'utf8'));
  project.write(
    'main.mjs',
    `import { writeFileSync } from 'node:fs';
    import { callAll, VARIANTS } from './transports.js';
    const [module, port, connection] = process.argv.slice(2);
    const imports = module === 'with' ? [(await import('nestjs-redis-lock')).RedisLockModule.forRoot({ connection })] : [];
    const ports = { port: Number(port), redisPort: Number(new URL(connection).port) };
    const seen = {};
    for (const variant of VARIANTS) seen[Object.values(variant).join(', ')] = await callAll(variant, ports, imports);
    writeFileSync('seen.json', JSON.stringify(seen));`,
  );
  await project.install(packages, tarball);
  const flags = ['--target', 'ES2023', '--module', 'nodenext', '--experimentalDecorators', '--noCheck'];
  await project.bin('tsc', [...flags, 'transports.ts']);
  await withRedis(async (url) => {
    const see = async (module: 'with' | 'without'): Promise<Record<string, object>> => {
      await project.run(process.execPath, ['main.mjs', module, `${await freePort()}`, url]);
      return JSON.parse(await readFile(join(project.folder, 'seen.json'), 'utf8'));
    };
    const [alone, withModule] = [await see('without'), await see('with')];
    for (const [variant, expected] of Object.entries(alone)) {
      assert.match(JSON.stringify(expected), /called/, `No handler was called: ${variant}`);
      assert.deepStrictEqual({ [variant]: withModule[variant] }, { [variant]: expected });
    }
  });
}
