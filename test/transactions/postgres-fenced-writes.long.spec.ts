import { describeWithPostgres } from '../support/redis.js';
import { describeFencedWrites } from './fenced-writes.js';

describeWithPostgres('fencedUpdate', () => describeFencedWrites('postgres'));
