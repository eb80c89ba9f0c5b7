import { describe, expect, test } from '@jest/globals';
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
