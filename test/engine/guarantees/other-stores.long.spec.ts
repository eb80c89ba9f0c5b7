import { describe } from '@jest/globals';
import { testGuarantees } from './guarantees.js';

describe.each(['memory', 'redlock'] as const)('On %s, the guarantees of a lock', (backend) => {
  testGuarantees(backend);
});
