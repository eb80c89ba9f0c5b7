import { describe, expect, test } from '@jest/globals';
import { GoneException } from '@nestjs/common';
import { currentLock } from 'nestjs-redis-lock';
import { gc } from '../../support/assertions/collect-garbage.js';
import { describeWithRedis } from '../../support/servers/redis.js';
import { waitFor } from '../../support/time/wait-for.js';
import { NestFixture } from '../support/nest-fixture.js';
import { oneRoute } from './one-route.js';

describeWithRedis('An idempotent request that has ended', () => {
  const fixture = NestFixture.use();

  describe.each(['express', 'fastify'] as const)('on %s', (platform) => {
    test.each([201, 410])('with a %i no longer refers to its lock', async (status) => {
      // Nest keeps these until a full collection, which the test needs to see what else they keep.
      const kept: unknown[] = [];
      const locks: WeakRef<object>[] = [];
      const Route = oneRoute((reply, request) => {
        kept.push(reply, request);
        locks.push(new WeakRef(currentLock()));
        if (status === 410) throw new GoneException();
        return 'paid';
      });
      const server = await fixture.server({ platform, controllers: [Route] });
      for (const key of ['a', 'b', 'c']) {
        expect((await server.post('/', {}, { 'idempotency-key': key })).status).toBe(status);
      }
      // A socket's timer may keep the async context of its first or last request.
      await waitFor(() => (gc(), locks[1]!.deref() === undefined), { timeoutMs: 10_000 });
      expect(kept).toHaveLength(6);
    });
  });
});
