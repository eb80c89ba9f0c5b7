import { describe } from '@jest/globals';
import { testGuarantees } from './guarantees.js';

describe('On redis, the guarantees of a lock', () => {
  testGuarantees('redis');
});
