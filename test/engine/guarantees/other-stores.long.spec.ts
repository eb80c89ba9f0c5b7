import { describe } from '@jest/globals';
import { testPromises } from './promises.js';

describe.each(['memory', 'redlock'] as const)('On %s, the guarantees of a lock', (backend) => {
  testPromises(backend);
});
