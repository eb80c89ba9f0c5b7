import { describeWithMariadb } from '../support/servers/redis.js';
import { describeFencedWrites } from './support/fenced-writes.js';

describeWithMariadb('fencedUpdate', () => describeFencedWrites('mariadb'));
