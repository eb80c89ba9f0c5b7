import { describe, expect, test } from '@jest/globals';
import { VirtualFixture } from '../../support/virtual/virtual-fixture.js';

describe('A nested call that gets its lock with the last release of a drain', () => {
  const fixture = VirtualFixture.use();

  test.each([
    ['its work', 500, 'done', 500],
    ['the drain', 5_000, 'shutdown', 2_000],
  ])('keeps it until %s ends', async (_, workMs, outcome, closesInMs) => {
    const client = fixture.client({ shutdown: { drain: 2_000 } });
    const [holder, outer] = [await client.acquire('order'), await client.acquire('outer')];
    const work = async () => fixture.sleep(workMs).then(() => 'done');
    const nested = outer.run(async () => client.run('order', work)).catch(({ reason }: { reason: string }) => reason);
    await outer.release();
    // Too late for a local hand-over.
    await fixture.sleep(100);
    let isClosed = false;
    const closed = client.close().then(() => (isClosed = true));
    await holder.release();
    await fixture.sleep(closesInMs - 20);
    expect(isClosed).toBe(false);
    await fixture.sleep(40);
    expect(isClosed).toBe(true);
    expect(await nested).toBe(outcome);
    await closed;
  });
});
