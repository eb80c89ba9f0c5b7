import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from '@jest/globals';
import { hasOrms } from '../../../testkit/orms/index.ts';
import { ORMS_FOLDER } from '../../../testkit/orms/installed.mjs';
import { ChildProcess } from '../../support/processes/child-process.js';
import { describeIf } from '../../support/servers/redis.js';

// Jest hides ES modules from the library, and a class stays watched. So each case has a process of its own.
describeIf(hasOrms(), 'ORMs')('In an app of ES modules', () => {
  async function start(name: string, withNest = true, env = {}) {
    const child = ChildProcess.start(new URL('found-clients.mjs', import.meta.url), { name, withNest }, env);
    const done = await child.waitForEvent('done');
    await child.exit();
    return done;
  }

  test.each([
    ['Drizzle as an imported constant', 'imported'],
    ['Kysely from a request-scoped factory', 'requestScoped'],
    ['a bound method in a private field, with forRootAsync', 'boundInPrivateField'],
    ['Drizzle in a lazy module', 'lazyModule'],
    ["Prisma's CommonJS client as a constant", 'prismaInCommonJs'],
    ["Prisma's bound $transaction", 'prismaBound'],
    ['Prisma in the field of a proxy', 'prismaBehindProxy'],
    ['Prisma after watchTransactions', 'prismaNamed'],
  ])('%s is found', async (_, name) => {
    expect(await start(name)).toMatchObject({ isKept: true, warnings: [] });
  });

  test('an imported client is found without Nest', async () => {
    expect(await start('imported', false)).toMatchObject({ isKept: true });
  });

  test('an imported client is found under tsx', async () => {
    const NODE_OPTIONS = `--import ${pathToFileURL(join(ORMS_FOLDER, 'node_modules/tsx/dist/loader.mjs')).href}`;
    expect(await start('imported', false, { NODE_OPTIONS })).toMatchObject({ isKept: true });
  });

  test("the startup says so if Prisma is loaded, but can't be found", async () => {
    const warnings = [expect.stringMatching(/^\[ORM_NOT_WATCHED].*watchTransactions\(client\)/)];
    expect(await start('prismaImported')).toMatchObject({ isKept: false, warnings });
  });

  test('an ORM that is only installed is not loaded', async () => {
    expect(await start('none')).toMatchObject({ loadedOrms: 0, warnings: [] });
  });
});
