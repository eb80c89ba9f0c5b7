import { IS_FULL_RUN } from '../../testkit/full-run.mjs';

// A spec's name says when it runs: see test/README.md.

/** The long specs that also run on each of `SERVER_VERSIONS`, as globs. They must start private servers. */
export const SPECS_ON_VERSIONS = [
  '**/test/store/contract/versions.long.spec.ts',
  ...(IS_FULL_RUN
    ? [
        '**/test/store/redis/faults/!(*.serial).spec.ts',
        '**/test/store/redis/connection/degraded.long.spec.ts',
        '**/test/store/redis/foreign-keys/lock.long.spec.ts',
      ]
    : []),
];

/** The long suite, as Jest's path patterns. */
export const LONG_SPECS = ['[.](long|full|serial)[.]spec[.]ts$'];

/** What this run leaves out of the long suite, as Jest's path patterns. */
export const OMITTED_SPECS = IS_FULL_RUN ? [] : ['[.]full[.](serial[.])?spec[.]ts$'];

/** What this run leaves out even if you name it, as Jest's path patterns. Those specs use no ioredis client. */
export const IRRELEVANT_SPECS = process.env.TEST_IOREDIS ? ['/test/store/agreement/'] : [];
