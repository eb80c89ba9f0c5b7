import { rmSync } from 'node:fs';
import { IS_FULL_RUN } from '../../testkit/full-run.mjs';
import { findBinary } from '../../testkit/servers/find-binary.mjs';
import { run } from '../../testkit/run.mjs';
import {
  findServerVersion,
  folderOfVersion,
  KVROCKS,
  MONGODB,
  SERVER_VERSIONS,
} from '../../testkit/servers/server-versions.mjs';

/**
 * Installs other versions of Redis and Valkey into this clone, MongoDB, and Kvrocks in a full run. A failed install doesn't throw:
 * the affected tests report that they did not run.
 */
export async function setUpServerVersions() {
  const missing = [...SERVER_VERSIONS, MONGODB, ...(IS_FULL_RUN ? [KVROCKS] : [])].filter(
    (version) => !findServerVersion(version),
  );
  if (missing.length === 0) return;
  const micromamba = findBinary('micromamba');
  if (!micromamba) {
    console.log(`The tests on ${missing.join(', ')} will not run. To run them, install micromamba.`);
    return;
  }
  console.log(`Installing ${missing.join(', ')} from conda-forge for some of the tests …`);
  for (const version of missing) {
    const folder = folderOfVersion(version);
    // micromamba refuses a folder that an interrupted installation left behind.
    rmSync(folder, { recursive: true, force: true });
    await run(micromamba, ['create', '-qy', '-p', folder, '--override-channels', '-c', 'conda-forge', version]).catch(
      (error) => console.log(`The tests on ${version} will not run: ${error.message}`),
    );
  }
}
