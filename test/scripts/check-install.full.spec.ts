import { expect, test } from '@jest/globals';
import { run } from '../../testkit/run.mjs';

test("the workflow's check for Windows and macOS installs the tarball, and takes a lock with each build", async () => {
  expect(await run('npm', ['run', '--silent', 'check:install'])).toContain(
    'import: took and released a lock\nrequire: took and released a lock\n',
  );
}, 300_000);
