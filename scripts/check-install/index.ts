#!/usr/bin/env node
// Installs the library as the README says, and takes a lock with it. The workflow runs this in a fresh clone on Windows
// and macOS, so use only Node and npm here.
import { copyFileSync, mkdtempSync, readdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { npm, run } from '../../testkit/run.mjs';

// The real path, because macOS's temporary folder is behind a link, and npm records the tarball's relative path.
const app = realpathSync(mkdtempSync(join(tmpdir(), 'redis-lock app-')));
try {
  await npm(['pack', '--pack-destination', app]);
  const tarballs = readdirSync(app).map((name) => join(app, name));
  writeFileSync(join(app, 'package.json'), '{ "name": "app", "private": true }\n');
  // This flag turns npm's warning about install scripts into an error.
  await npm([
    'install',
    '--prefix',
    app,
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
    '--strict-allow-scripts',
    ...tarballs,
  ]);
  copyFileSync(new URL('take-lock.mjs', import.meta.url), join(app, 'take-lock.mjs'));
  for (const loader of ['import', 'require']) {
    process.stdout.write(await run(process.execPath, ['take-lock.mjs', loader], { cwd: app }));
  }
} finally {
  rmSync(app, { recursive: true, force: true, maxRetries: 3 });
}
