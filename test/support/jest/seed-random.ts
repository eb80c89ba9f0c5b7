import { randomOf } from '../../../testkit/campaign/plan.ts';
import { SEED } from '../assertions/seed.js';

// Each spec draws the same numbers on every run, including the library's jitter. Unique names need node:crypto.
Math.random = randomOf(SEED);
