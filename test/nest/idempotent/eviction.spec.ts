import { expect, test } from '@jest/globals';
import { Injectable } from '@nestjs/common';
import { Idempotent } from 'nestjs-redis-lock';
import { CACHE, EVICTING, overfill } from '../../support/servers/full-cache.js';
import { rejection } from '../../support/assertions/outcomes.js';
import { pass } from '../../support/inspecting/queue.js';
import { describeWithRedisServer, newRedis } from '../../support/servers/redis.js';
import { NestFixture } from '../support/nest-fixture.js';
import { oneRoute } from './one-route.js';

@Injectable()
class Payments {
  runs = 0;

  @Idempotent('pay:<id>')
  async pay(id: number): Promise<string> {
    return `payment ${id}, run ${++this.runs}`;
  }
}

describeWithRedisServer('An app on a Redis that evicts keys', () => {
  const fixture = NestFixture.use();

  test('starts, refuses idempotent methods and routes, and serves their retries once Redis has room', async () => {
    const { url } = await fixture.ownRedis(...CACHE);
    const redis = newRedis(url);
    fixture.closeLater(() => redis.disconnect());
    await overfill(redis);
    // A little room, so that no lock is evicted.
    await redis.config('SET', 'maxmemory', '17mb');
    const route = oneRoute((): number => route.runs);
    const lock = { connection: url, wait: 0 };
    const server = await fixture.server({ lock, controllers: [route], providers: [Payments] });
    const payments = server.app.get(Payments);
    const post = async (): Promise<unknown> => server.post('/', {}, { 'idempotency-key': 'k1' });

    expect(await rejection(payments.pay(7))).toMatchObject(EVICTING);
    expect(await post()).toMatchObject({ status: 503, json: { error: 'LOCK_UNAVAILABLE' } });
    expect(await redis.keys(`${fixture.prefix}:{*:answer`)).toEqual([]);

    await redis.config('SET', 'maxmemory', '64mb');
    await pass(100);
    expect(await payments.pay(7)).toBe('payment 7, run 1');
    expect(await post()).toMatchObject({ status: 201, json: 1 });
  });
});
