import { describe, expect, test } from '@jest/globals';
import { MemoryFixture, outcomeOf } from '../../../../../test/support/memory-fixture.js';

describe('case 7: any number of waiting callers cost the store almost nothing', () => {
  const fixture = MemoryFixture.use();
  const key = 'order';

  const waitEach = async (waits: readonly number[]): Promise<{ commands: number; codes: Set<unknown> }> => {
    await fixture.client().client.acquire(key, { ttl: '1h' });
    const { client, link } = fixture.client();
    const callers = waits.map((wait) => outcomeOf(client.acquire(key, { wait })));
    await fixture.pass(Math.max(...waits) + 10);
    const codes = new Set(callers.map(({ error }) => (error as { code?: string } | undefined)?.code));
    return { commands: link.acquires.length + link.releases.length, codes };
  };

  test('100 callers that wait 10 s send at most 8 polls, and one command to leave the queue', async () => {
    const { commands, codes } = await waitEach(Array.from({ length: 100 }, () => 10_000));
    expect(codes).toEqual(new Set(['LOCK_TIMEOUT']));
    expect(commands).toBeLessThanOrEqual(9);
  });

  test('100 callers that time out one after another send at most four commands a second', async () => {
    const { commands, codes } = await waitEach(Array.from({ length: 100 }, (_, n) => 2_000 + 30 * n));
    expect(codes).toEqual(new Set(['LOCK_TIMEOUT']));
    expect(commands).toBeLessThanOrEqual(20);
  });
});
