import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test } from '@jest/globals';

const root = join(import.meta.dirname, '../..');
const STORE = 'nestjs-redis-lock/store';
const OTHER_ENTRIES = ['nestjs-redis-lock', 'nestjs-redis-lock/core'];

describe.each(['require', 'import'])('nestjs-redis-lock/store, loaded with %s', (load) => {
  async function evaluate(body: string): Promise<unknown> {
    const source = `(async () => { ${body} })().then((result) => console.log(JSON.stringify(result)));`;
    const args = ['--no-warnings', '--input-type=commonjs', '-e', source];
    return JSON.parse((await promisify(execFile)(process.execPath, args, { cwd: root })).stdout);
  }

  test('has the same error classes as the other entries', async () => {
    const result = await evaluate(`
      const store = await ${load}('${STORE}');
      const others = [];
      for (const entry of ${JSON.stringify([STORE, ...OTHER_ENTRIES])}) others.push(require(entry), await import(entry));
      const names = Object.keys(store).filter((name) => name.endsWith('Error'));
      return { names, different: names.filter((name) => others.some((other) => other[name] !== store[name])) };`);
    expect(result).toEqual({ names: expect.arrayContaining(['LockUnavailableError']), different: [] });
  });

  // A CommonJS package is in `require.cache` even if an ES module imported it. Nest itself may be ESM, but it always
  // loads reflect-metadata.
  test('loads neither Nest nor ioredis', async () => {
    const result = await evaluate(`
      const loaded = () => ['ioredis', 'reflect-metadata'].filter((name) =>
        Object.keys(require.cache).some((path) => path.split(require('node:path').sep).includes(name)));
      await ${load}('${STORE}');
      const afterStore = loaded();
      await ${load}('nestjs-redis-lock');
      return { afterStore, afterMain: loaded() };`);
    expect(result).toEqual({ afterStore: [], afterMain: ['ioredis', 'reflect-metadata'] });
  });
});
