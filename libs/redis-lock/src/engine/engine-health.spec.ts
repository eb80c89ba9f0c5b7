import { describe, expect, jest, test } from '@jest/globals';
import { coreOf } from '../client/core-of.js';
import type { LockClient } from 'nestjs-redis-lock';
import { MemoryFixture, outcomeOf } from '../../../../test/support/fixtures/memory-fixture.js';
import type { EngineHealth } from './engine-health.js';

describe('The health of a client', () => {
  const fixture = MemoryFixture.use();
  const never = async (): Promise<never> => new Promise<never>(() => undefined);

  function known(client: LockClient): EngineHealth {
    return coreOf(client).engine.health;
  }

  test('is up whenever the store replies, if the store has no health check', async () => {
    const { client, link } = fixture.client();
    expect(await client.health()).toEqual({
      status: 'up',
      roundTripMs: expect.any(Number),
      problems: [],
      watchdog: 'main',
    });
    link.inspect = never;
    const check = outcomeOf(client.health({ timeout: 300 }));
    await fixture.pass(290);
    expect(check).toEqual({});
    await fixture.pass(20);
    expect(check.value).toMatchObject({ status: 'down', problems: [{ reason: 'unreachable' }] });
    link.inspect = async () => Promise.reject(new Error('redis://me:secret@there is away'));
    expect(JSON.stringify(await client.health())).not.toContain('secret');
  });

  test('reports the renewal lag while renewals fail, and recovers with the first success', async () => {
    const { client, link } = fixture.client();
    const lock = await client.acquire('order', { ttl: '30s' });
    link.faults.lostCommands = Infinity;
    await fixture.pass(9_900);
    expect(known(client).renewalLag()).toBe(0);
    expect(known(client).problems()).toEqual([]);
    await fixture.pass(5_100);
    expect(known(client).renewalLag()).toBeGreaterThan(4_900);
    expect(known(client).renewalLag()).toBeLessThan(5_100);
    expect(known(client).problems()).toEqual([expect.objectContaining({ reason: 'renewal_overdue' })]);
    link.repair();
    await fixture.pass(1_100);
    expect(known(client).renewalLag()).toBe(0);
    expect(known(client).problems()).toEqual([]);
    expect(lock.held).toBe(true);
  });

  test('detects a renewal that is late because the event loop was blocked', async () => {
    const { client } = fixture.client();
    const lock = await client.acquire('order', { ttl: '30s' });
    await client.acquire('fixed', { ttl: '1h', renew: false });
    await fixture.pass(1);
    // Time passes, but no timer runs.
    const clock = jest.spyOn(performance, 'now');
    const at = performance.now();
    clock.mockReturnValue(at + 19_000);
    expect(known(client).problems()).toEqual([]);
    clock.mockReturnValue(at + 25_000);
    expect(known(client).renewalLag()).toBeGreaterThan(14_900);
    expect(await client.health()).toMatchObject({ status: 'degraded', problems: [{ reason: 'renewal_overdue' }] });
    clock.mockRestore();
    await fixture.pass(11_000);
    expect(await client.health()).toMatchObject({ status: 'up' });
    expect(lock.held).toBe(true);
  });
});
