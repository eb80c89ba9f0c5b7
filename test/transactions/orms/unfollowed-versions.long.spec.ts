import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { hasOrms } from '../../../testkit/orms/index.ts';
import { ORMS_FOLDER } from '../../../testkit/orms/installed.mjs';
import { ChildProcess } from '../../support/processes/child-process.js';
import { describeIf } from '../../support/servers/redis.js';

async function warningsAfterLoading(file: string, options = {}): Promise<unknown> {
  const child = ChildProcess.start(new URL('unfollowed-versions.mjs', import.meta.url), { file, ...options });
  const { warnings } = await child.waitForEvent('done');
  await child.exit();
  return warnings;
}

/** The file that gives a version away stands in for its package. */
async function warningsWithStandIn(path: string, source: string, options = {}): Promise<unknown> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'orm-version-'));
  const file = join(folder.path, 'node_modules', path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, source);
  return await warningsAfterLoading(file, options);
}

describe("An ORM's version whose transactions the library can't follow", () => {
  test.each([
    ['TypeORM before 0.3.18', 'typeorm/subscriber/Broadcaster.js', 'exports.Broadcaster = class {};'],
    ['Sequelize before 6', 'sequelize/lib/promise.js', ''],
    ['Sequelize 7', '@sequelize/core/lib/index.js', ''],
  ])('is logged with and without Nest: %s', async (name, path, source) => {
    const line = expect.stringContaining(`[ORM_NOT_WATCHED] ${name} is loaded`);
    expect(await warningsWithStandIn(path, source)).toEqual([line, line]);
  });

  test('is not logged with watchTransactions: false', async () => {
    expect(await warningsWithStandIn('sequelize/lib/promise.js', '', { watchTransactions: false })).toEqual([]);
  });
});

describeIf(hasOrms(), 'ORMs')('A supported version', () => {
  test.each([
    ['TypeORM', 'typeorm'],
    ['Sequelize', join(ORMS_FOLDER, 'node_modules/sequelize')],
  ])('of %s is not logged', async (_, file) => {
    expect(await warningsAfterLoading(file)).toEqual([]);
  });
});
