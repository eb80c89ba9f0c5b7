import { IS_FULL_RUN } from '../../testkit/full-run.mjs';
import { SERVER_VERSIONS } from '../../testkit/servers/server-versions.mjs';

// A spec's name says when it runs: see test/README.md.

/**
 * The long specs that also run on one of `SERVER_VERSIONS`, as globs. They must start private servers. Except in a full
 * run, the versions between the oldest and the newest get only the contract.
 *
 * @param {string} version
 */
export function specsOn(version) {
  const contract = '**/test/store/contract/versions.long.spec.ts';
  if (!IS_FULL_RUN && SERVER_VERSIONS.slice(1, -1).includes(version)) return [contract];
  return [
    contract,
    '**/test/store/redis/faults/!(*.serial).spec.ts',
    '**/test/store/redis/connection/degraded.long.spec.ts',
    '**/test/store/redis/foreign-keys/lock.long.spec.ts',
  ];
}

/** The long suite, as Jest's path patterns. */
export const LONG_SPECS = ['[.](long|full|serial)[.]spec[.]ts$'];

/** What this run leaves out of the long suite, as Jest's path patterns. */
export const OMITTED_SPECS = IS_FULL_RUN ? [] : ['[.]full[.](serial[.])?spec[.]ts$'];

/** What this run leaves out even if you name it, as Jest's path patterns. Those specs use no ioredis client. */
export const IRRELEVANT_SPECS = process.env.TEST_IOREDIS ? ['/test/store/agreement/'] : [];
