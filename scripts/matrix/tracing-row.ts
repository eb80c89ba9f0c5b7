import assert from 'node:assert';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../../testkit/run.mjs';
import type { Project } from './project.ts';
import type { PlainRow } from './rows.ts';
import { withRedis } from './running-app.ts';
import type { Sources } from './sources.ts';

const app = join(root, 'test/nest/without-locks');

/** Runs an app that takes no lock under OpenTelemetry and under Sentry. The module must add no span and no warning. */
export async function tryTracing({ packages }: PlainRow, project: Project, { tarball }: Sources) {
  for (const name of await readdir(app)) {
    if (!name.endsWith('.spec.ts')) project.write(`src/${name}`, await readFile(join(app, name), 'utf8'));
  }
  project.write('traced.cjs', await readFile(new URL('tracing/traced.cjs', import.meta.url), 'utf8'));
  const decorators = { experimentalDecorators: true, emitDecoratorMetadata: true };
  const compilerOptions = { target: 'ES2023', module: 'nodenext', outDir: 'dist', noCheck: true, ...decorators };
  project.write('tsconfig.json', { compilerOptions, include: ['src'] });
  await project.install(packages, tarball);
  await project.bin('tsc', []);
  await withRedis(async (url) => {
    const trace = async (tracer: string, module: 'with' | 'without'): Promise<{ spans: object }> => {
      await project.run('node', ['traced.cjs', tracer, module, 'seen.json'], { REDIS_URL: url });
      return JSON.parse(await readFile(join(project.folder, 'seen.json'), 'utf8'));
    };
    for (const tracer of ['otel', 'sentry']) {
      const alone = await trace(tracer, 'without');
      for (const span of [/^control > .*get/i, /Create Nest App/, /> .*emitsPromise/]) {
        assert.ok(
          Object.keys(alone.spans).some((line) => span.test(line)),
          `${tracer} has recorded no span like ${span}`,
        );
      }
      assert.deepStrictEqual({ tracer, ...(await trace(tracer, 'with')) }, { tracer, ...alone });
    }
  });
}
