import { expect, test } from '@jest/globals';
import { startRedis } from '../../../testkit/servers/index.ts';
import { ask } from '../../../testkit/topologies/ask.ts';
import { LockFixture } from '../../support/fixtures/lock-fixture.js';
import { describeWithRedisServer } from '../../support/servers/redis.js';
import { deferred, waitFor } from '../../support/time/wait-for.js';

describeWithRedisServer("Idempotent calls at a server's limits", () => {
  const fixture = LockFixture.use();

  test.each(['maxmemory', 'min-replicas-to-write'])(
    'a repeat gets its result while %s refuses writes',
    async (limit) => {
      const server = await startRedis();
      const client = fixture.client({ connection: server.url });
      try {
        await client.idempotent('pay', () => 'paid');
        await ask(server, 'CONFIG', 'SET', limit, '1');
        await expect(client.run('stock', () => 0, { wait: 0 })).rejects.toMatchObject({ code: 'LOCK_UNAVAILABLE' });
        expect(await client.idempotent('pay', () => 'again')).toBe('paid');
      } finally {
        await client.close();
        await server.stop();
      }
    },
  );

  test('results that end together make no request of a megabyte, which some services refuse', async () => {
    const client = fixture.client();
    const log = await fixture.commandLog();
    const gate = deferred();
    let running = 0;
    const calls = Array.from({ length: 120 }, async (_, index) =>
      client.idempotent(`export:${index}`, async () => {
        running++;
        await gate.promise;
        return `${index}${'注'.repeat(index < 60 ? 5_000 : 16_000)}`;
      }),
    );
    await waitFor(() => running === calls.length);
    gate.resolve();
    await Promise.all(calls);
    const sizes = (await log.all()).map(({ command }) => command.join('').length);
    expect(Math.max(...sizes)).toBeGreaterThan(100_000);
    expect(Math.max(...sizes)).toBeLessThan(2 ** 20);
    expect((await fixture.redisKeys()).filter((name) => name.endsWith(':answer'))).toHaveLength(calls.length);
  });
});
