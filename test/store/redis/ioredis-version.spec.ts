import { execFileSync, spawnSync } from 'node:child_process';
import { expect, test } from '@jest/globals';
import { Redis } from 'ioredis';
import { Redis as Redis5 } from 'ioredis5';
import { Redis as Redis6 } from 'ioredis6';
import { root } from '../../../testkit/run.mjs';

const wanted = process.env['TEST_IOREDIS'] || '6';

test(`a spec loads ioredis ${wanted}`, () => {
  expect([Redis5, Redis6].map((each) => Object.is(each, Redis))).toEqual([wanted === '5', wanted === '6']);
});

test(`the built package loads ioredis ${wanted}, also in a process without flags or variables`, () => {
  const program = `require('nestjs-redis-lock/core');
    Object.keys(require.cache).filter((file) => file.endsWith('/built/Redis.js'))
      .map((file) => parseInt(require(path.join(file, '../../package.json')).version)).join()`;
  expect(String(execFileSync(process.execPath, ['-p', program], { cwd: root, env: {} })).trim()).toBe(wanted);
});

test.each(['test', 'chaos'])('npm run %s fails if it would load another version than TEST_IOREDIS names', (name) => {
  const env = { TEST_IOREDIS: '4' };
  const { status, stderr } = spawnSync(process.execPath, [`scripts/${name}/index.ts`, '--help'], { cwd: root, env });
  expect([status, String(stderr)]).toEqual([1, expect.stringContaining(`TEST_IOREDIS is 4, but "." loads ${wanted}.`)]);
});
