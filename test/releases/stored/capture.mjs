// Runs a commit of formats.ts, and writes what it stores to `fixtures`: `node capture.mjs <commit>`.
import { Cleanup, cleanUpOnSignals } from '../../../testkit/cleanup.ts';
import './anonymous.mjs';
import './typescript-hooks.mjs';

const { BuiltCommit } = await import('../support/built-commit.js');
const { FORMATS } = await import('./formats.js');
const { captureApp } = await import('./capture-app.js');
const { captureLibrary } = await import('./capture-library.js');

const [name] = process.argv.slice(2);
const format = name && FORMATS.find(({ commit }) => commit.startsWith(name));
if (!format) throw new Error('Usage: node capture.mjs <commit>, with a commit that formats.ts lists');

const release = new BuiltCommit(format.commit);
const cleanup = new Cleanup();
cleanUpOnSignals(cleanup);
try {
  await release.build();
  if (format.hasNewDatabase) await captureApp(release, cleanup);
  await captureLibrary(release, cleanup);
} finally {
  await cleanup.run();
}
// The clients still hold their locks, and wait for others.
process.exit();
