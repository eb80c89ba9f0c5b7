import { beforeEach, describe, expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

describe('Replies that take longer than nodeTimeout', () => {
  const fixture = VirtualFixture.use('redlock');
  let client: LockClient;
  const call = async (): Promise<unknown> => client.tryRun('order', () => 1).catch(() => undefined);

  beforeEach(async () => {
    client = fixture.client();
    await fixture.sleep(100);
  });

  test.each<[string, () => Promise<unknown>]>([
    ['a call', call],
    ['a health check', async () => client.health()],
    ['a probe', async () => fixture.sleep(2_000)],
  ])('are reported after 2 s, until %s finds them fast again', async (_, find) => {
    fixture.latency = 120;
    void call();
    await fixture.sleep(2_000);
    expect(fixture.warnings).toEqual([]);
    await fixture.sleep(10_000);
    const problems = [{ reason: 'unreachable', message: expect.stringMatching(/50 ms.*"nodeTimeout"/) }];
    expect(await client.health()).toMatchObject({ status: 'down', problems });
    fixture.latency = 0;
    await fixture.sleep(120);
    await find();
    expect(fixture.warnings).toEqual([
      expect.stringMatching(/REDIS_REFUSING.*"nodeTimeout"/),
      expect.stringContaining('REDIS_RECOVERED'),
    ]);
    expect(await client.health()).toMatchObject({ status: 'up' });
  });

  test.each<[string, () => unknown]>([
    ['a minority', () => setTimeout(fixture.cutOff(client, fixture.servers.slice(2)), 300)],
    ['short stalls of all servers', () => fixture.stallServers(300)],
    ['a blocked event loop', () => setTimeout(() => void fixture.block(client, 300))],
  ])('are not reported for %s', async (_, disturb) => {
    fixture.latency = 10;
    for (let round = 0; round < 20; round++) {
      disturb();
      await Promise.all([call(), fixture.sleep(400)]);
    }
    expect(fixture.warnings).toEqual([]);
  });
});
