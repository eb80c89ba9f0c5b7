import { describe, expect, test } from '@jest/globals';
import { rejection } from '../../../support/assertions/outcomes.js';
import { VirtualFixture } from '../../../support/virtual/virtual-fixture.js';

describe('A wait that ends before the first connection is ready', () => {
  const fixture = VirtualFixture.use();

  test.each([600, 5_000])('gets time to connect if the event loop was blocked for %d ms', async (ms) => {
    const client = fixture.client({ commandTimeout: 1_000 });
    const running = client.run('order', () => 'served', { wait: 500 });
    await fixture.block(client, ms);
    expect(await running).toBe('served');
    expect(fixture.warnings).toEqual([]);
  });

  test('blames no server if the time after a blocked event loop is too short to connect', async () => {
    fixture.latency = 200;
    const client = fixture.client({ commandTimeout: 1_000 });
    const failing = rejection(client.acquire('order', { wait: 500 }));
    await fixture.block(client, 600);
    expect(String(await failing)).toMatch(/Allow more time, or retry\.$/);
    expect(fixture.warnings).toEqual([]);
  });

  test('blames a server that had the time to respond', async () => {
    fixture.stallServers(600);
    const client = fixture.client({ commandTimeout: 1_000 });
    expect(String(await rejection(client.acquire('order', { wait: 500 })))).toMatch(/does not respond|no response/);
  });
});
