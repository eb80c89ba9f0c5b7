import { expect, test } from '@jest/globals';
import { CAMPAIGN_SEED } from '../../support/assertions/seed.js';
import { simulateSeeds } from './simulate.js';

test.each(['usual', 'mixed'])(
  'a short simulation with %s calls breaks no rule',
  async (calls) => {
    expect(await simulateSeeds(CAMPAIGN_SEED, 20, '--calls', calls, '--json')).toMatchObject({
      code: 0,
      figures: { seeds: { value: 20 }, 'broken rules': { details: [] } },
    });
  },
  180_000,
);
