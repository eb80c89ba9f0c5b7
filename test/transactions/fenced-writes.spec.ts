import { describeWithMariadb } from '../support/redis.js';
import { describeFencedWrites } from './fenced-writes.js';

describeWithMariadb('fencedUpdate', () => describeFencedWrites('mariadb'));
