import { describe } from '@jest/globals';
import { testPromises } from './promises.js';

describe('On redis, the guarantees of a lock', () => {
  testPromises('redis');
});
