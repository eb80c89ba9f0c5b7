import { randomOf } from '../../../testkit/campaign/plan.mjs';
import { SEED } from '../seed.js';

// Each spec draws the same numbers on every run, including the library's jitter. Unique names need node:crypto.
Math.random = randomOf(SEED);
