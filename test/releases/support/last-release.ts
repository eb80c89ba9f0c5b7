import { spawnSync } from 'node:child_process';
import { beforeAll } from '@jest/globals';
import { root } from '../../../testkit/run.mjs';
import { describeIf } from '../../support/servers/redis.js';
import { BuiltCommit } from './built-commit.js';
import type { Checkout } from './checkout.js';

/** 5.1.0, whose nodes run beside today's during a rolling update. */
const LAST_RELEASE = new BuiltCommit('8b8387549892edf2ac0481ebb2bfcebaa5084e23');

const BUILD_TIMEOUT_MS = 10 * 60_000;

/** A `describe` for the last release, which is built before its tests run. */
export function describeLastRelease(tests: (release: Checkout) => void): void {
  const { commit, name } = LAST_RELEASE;
  const isInClone = spawnSync('git', ['cat-file', '-e', commit], { cwd: root }).status === 0;
  if (process.env.CI && !isInClone) {
    throw new Error(`CI must test release ${name}, which isn't in this clone: run git fetch --unshallow`);
  }
  describeIf(isInClone, 'git history')(`release ${name}`, () => {
    beforeAll(() => LAST_RELEASE.build(), BUILD_TIMEOUT_MS);
    tests(LAST_RELEASE);
  });
}
