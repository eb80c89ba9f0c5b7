import { expect, jest, test } from '@jest/globals';
import { MemoryFixture } from '../../../../../test/support/fixtures/memory-fixture.js';
import { endCooldown } from './lock-actions.js';

const fixture = MemoryFixture.use();

test('the end of a cooldown spares the next holder, if the cooldown runs out while it is read', async () => {
  const { client } = fixture.client({ store: fixture.store });
  await client.run('report', () => undefined, { minHold: '3s' });
  const next = fixture.queue(client, 'report', [{}]);
  const inspect = client.inspect.bind(client);
  jest.spyOn(client, 'inspect').mockImplementation(async (key) => {
    const lock = await inspect(key);
    await fixture.pass(4_000);
    return lock;
  });
  const response = await endCooldown(client as never, { action: 'endCooldown', key: 'report', restMs: 3_000 }, 'ann');
  expect([response, next.map(({ held }) => held)]).toEqual([{ isEnded: true }, [true]]);
});
