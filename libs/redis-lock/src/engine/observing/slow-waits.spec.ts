import { describe, expect, test } from '@jest/globals';
import type { LockClient } from 'nestjs-redis-lock/core';
import { MemoryFixture } from '../../../../../test/support/fixtures/memory-fixture.js';

describe('Locks that are slow to acquire', () => {
  const fixture = MemoryFixture.use();

  test('are logged once a minute for each template, with the holder', async () => {
    await fixture.heldElsewhere('order:7');
    const { client } = fixture.client();
    const give = async (key: string): Promise<void> => {
      fixture.queue(client, key, [{ wait: '2s' }]);
      await fixture.pass(2_001);
    };
    await give('order:7');
    expect(fixture.warnings).toEqual([
      expect.stringMatching(
        /^\[SLOW_WAIT\] Lock "order:<>" is slow: a caller waited 2000 ms for "order:7", behind \S+#1 \(LOCK_TIMEOUT\)\. /,
      ),
    ]);
    await give('order:7');
    expect(fixture.warnings).toHaveLength(1);
    await fixture.pass(60_000);
    await give('order:7');
    expect(fixture.warnings.at(-1)).toContain(' There was 1 more since the last warning. ');
  });

  test('are logged once the wait reaches the "slowWait" threshold', async () => {
    const theirs = await fixture.heldElsewhere('a');
    const { client } = fixture.client({ slowWait: 500 });
    const withoutThreshold = fixture.client({ slowWait: Infinity }).client;
    for (const each of [client, withoutThreshold]) fixture.queue(each, 'a', [{ ttl: 1_000, renew: false }]);
    await fixture.pass(600);
    await theirs.release();
    await fixture.pass(3_000);
    const slow = fixture.warnings.filter((warning) => warning.includes('is slow'));
    expect(slow).toEqual([expect.stringMatching(/waited 60\d ms for "a", .* \(acquired\)/)]);
  });
});

describe('A timeout whose error names a likely cause', () => {
  const fixture = MemoryFixture.use();
  const slowWaits = (): string[] => fixture.warnings.filter((line) => line.startsWith('[SLOW_WAIT]'));

  /** Lets a caller time out while it holds another lock, which suggests a deadlock. */
  async function timeOutInside(client: LockClient, wait: number): Promise<void> {
    const outer = client.run('cart', async () => client.run('order:7', () => 1, { wait }));
    await Promise.all([outer.catch(() => undefined), fixture.pass(wait + 300)]);
  }

  /** Lets a caller time out behind the block around it, which is a certain cause. */
  async function timeOutInBlock(client: LockClient, method: 'run' | 'tryRun' | 'idempotent'): Promise<void> {
    const inBlock = async (): Promise<void> => {
      await using lock = await client.acquire('order:7');
      await client[method](lock.key, () => 1, { wait: 300 });
    };
    await Promise.all([inBlock().catch(() => undefined), fixture.pass(1_000)]);
  }

  test('is logged with that cause once a minute, although an ordinary slow wait has just been logged', async () => {
    await fixture.heldElsewhere('order:7');
    const { client } = fixture.client();
    fixture.queue(client, 'order:7', [{ wait: '2s' }]);
    await fixture.pass(2_001);
    await timeOutInside(client, 2_000);
    await timeOutInside(client, 2_000);
    expect(slowWaits()).toEqual([
      expect.stringContaining('Shorten the work'),
      expect.stringMatching(/Lock "order:<>" is slow\. .* while holding "cart"\. Take both at once/),
    ]);
  });

  test.each(['run', 'idempotent'] as const)('of %s is logged once if it comes before "slowWait"', async (method) => {
    const { client } = fixture.client({ store: fixture.store });
    await timeOutInBlock(client, method);
    await fixture.pass(60_000);
    await timeOutInBlock(client, method);
    expect(slowWaits()).toEqual([expect.stringContaining('The "await using" block around this call holds the lock')]);
  });

  test('is not logged with slowWait: Infinity, for a brief try, or for a brief wait inside another lock', async () => {
    await timeOutInBlock(fixture.client({ slowWait: Infinity }).client, 'run');
    await timeOutInBlock(fixture.client().client, 'tryRun');
    await fixture.heldElsewhere('order:7');
    await timeOutInside(fixture.client().client, 300);
    expect(slowWaits()).toEqual([]);
  });
});
