import { describeWithMariadb, describeWithRedis } from '../support/servers/redis.js';
import { testRandomPrograms } from './support/nesting-property.js';

describeWithRedis('Calls, rollbacks and retries under holdLocksUntilCommit, nested at random', () => {
  describeWithMariadb('on MariaDB', () => testRandomPrograms(60, true));
});
