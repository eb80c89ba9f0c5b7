import { expect, test } from '@jest/globals';
import { REQUIRED_COMMANDS } from '../../libs/redis-lock/src/cli/doctor/probes/required-commands.js';
import {
  tryRedlockScripts,
  tryScripts,
  tryShareScripts,
  type TryScript,
} from '../../libs/redis-lock/src/cli/doctor/probes/script-trials.js';
import { documentedPermissions } from '../support/servers/acl.js';
import { digestsIn } from '../support/inspecting/scripts.js';

test('The doctor tries every script of the library', async () => {
  const tried = new Map<string, readonly unknown[]>();
  const attempt: TryScript = async (_name, { sha }, ...args) => void tried.set(sha, args);
  await tryScripts(attempt, 'doctor#');
  await tryShareScripts(attempt, 'doctor#');
  const digests = await digestsIn('redis/scripts');
  expect(digests.filter((sha) => !tried.has(sha))).toEqual([]);
  expect(digests.length).toBeGreaterThan(15);
  await tryRedlockScripts(attempt, 'doctor#');
  expect((await digestsIn('redlock/scripts')).filter((sha) => !tried.has(sha))).toEqual([]);
});

test('The doctor tries every command that the documented user may run', () => {
  const documented = documentedPermissions('lock').flatMap((right) => (right.startsWith('+') ? [right.slice(1)] : []));
  // The checks "messages" and "replicas" try these.
  const own = ['subscribe', 'publish', 'wait'];
  expect([...REQUIRED_COMMANDS.map(({ name }) => name), ...own].sort()).toEqual(documented.sort());
});
