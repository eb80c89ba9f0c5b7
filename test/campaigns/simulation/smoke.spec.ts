import { expect, test } from '@jest/globals';
import { CAMPAIGN_SEED } from '../../support/seed.js';
import { simulateSeeds } from './simulate.js';

test('a short simulation breaks no rule', async () => {
  expect(await simulateSeeds(CAMPAIGN_SEED, 20, '--json')).toMatchObject({
    code: 0,
    figures: { seeds: { value: 20 }, 'broken rules': { details: [] } },
  });
}, 180_000);
