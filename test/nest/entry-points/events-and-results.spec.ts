import { expect, test } from '@jest/globals';
import { freePort } from '../../../testkit/servers/free-port.ts';
import { describeWithRedis, sharedRedisUrl } from '../../support/servers/redis.js';
import { NestFixture } from '../support/nest-fixture.js';
import { CHECKS } from './events-and-results.js';

describeWithRedis('In an app,', () => {
  const fixture = NestFixture.use();

  test.each(Object.entries(CHECKS))('%s', async (_, check) => {
    const options = { connection: sharedRedisUrl(), prefix: fixture.prefix };
    await expect(check(options, await freePort())).resolves.toBeUndefined();
  });
});
