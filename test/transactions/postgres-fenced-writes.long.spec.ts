import { describeWithPostgres } from '../support/servers/redis.js';
import { describeFencedWrites } from './support/fenced-writes.js';

describeWithPostgres('fencedUpdate', () => describeFencedWrites('postgres'));
