import { expect, test } from '@jest/globals';
import { ClientFixture } from '../../../support/client-fixture.js';
import { describeWithRedisServer, LONG_COMMAND_TIMEOUT } from '../../../support/redis.js';
import { movingAddress, until } from './moving-address.js';

describeWithRedisServer('When the address moves to another Redis and the old one stays up,', () => {
  const fixture = ClientFixture.of(() => ({ commandTimeout: LONG_COMMAND_TIMEOUT }));

  test('the inbox reconnects only if the command connection reconnects to a different server', async () => {
    const { old, next, address, permit, node, subscriber, failOver } = await movingAddress(fixture);
    await permit();
    const client = node();
    await client.acquire('order', { ttl: '1h' });
    await until(old, 'PUBSUB CHANNELS', /inbox/);
    await until(old, 'CLIENT LIST', /cmd=publish/);
    const first = await subscriber();
    address.cut('answers');
    await client.isLocked('order');
    expect(await subscriber()).toBe(first);
    await failOver();
    address.cut('answers');
    await until(next, 'PUBSUB CHANNELS', /inbox/);
  });
});
