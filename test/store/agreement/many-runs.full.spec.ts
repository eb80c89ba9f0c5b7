// For the long suite: some faults take hundreds of runs to show.
import { expect, test } from '@jest/globals';
import { runs, timeoutOf, violation } from '../../support/assertions/property.js';
import { KINDS, storesAgree } from './agreement.js';

const RUNS = 500;

test.each(KINDS)(
  'Redis and the memory store agree on many random calls for a %s lock',
  async (kind) => {
    expect(await violation(storesAgree(kind), runs(RUNS))).toBeUndefined();
  },
  timeoutOf(RUNS),
);
