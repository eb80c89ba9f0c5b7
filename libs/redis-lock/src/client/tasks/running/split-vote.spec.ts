import { describe, expect, jest, test } from '@jest/globals';
import { MemoryFixture, outcomeOf } from '../../../../../../test/support/fixtures/memory-fixture.js';

const fixture = MemoryFixture.use();
const HELD = { status: 'held', holder: 'other#1', heldSince: 1, token: 1, remainingMs: 1_000, queued: 0 } as const;

/** Runs an interval task on a custom store without `fair`, whose first replies are `held` although the lock is free. */
async function runTask(members: { canSplitVote?: boolean }, heldReplies: number): Promise<object> {
  const { client, link } = fixture.client();
  Object.assign(link, { unsupported: ['fair'], ...members });
  const inspect = jest.spyOn(link, 'inspect');
  for (let n = 0; n < heldReplies; n++) {
    link.next('acquire', () => HELD);
  }
  const outcome = outcomeOf(client.guard('poll', () => 'ran', { every: '1m' })());
  await fixture.pass(10_000);
  return { ...outcome, acquires: link.acquires.length, inspects: inspect.mock.calls.length };
}

describe('A scheduled task that finds its lock busy', () => {
  test('retries if the store neither supports fair nor sets canSplitVote', async () => {
    expect(await runTask({}, 1)).toStrictEqual({ value: 'ran', acquires: 2, inspects: 1 });
  });

  test('sends no further command to a store with canSplitVote: false', async () => {
    expect(await runTask({ canSplitVote: false }, 1)).toStrictEqual({ value: undefined, acquires: 1, inspects: 0 });
  });

  test('retries on a store with canSplitVote if the lock turns out to be free', async () => {
    expect(await runTask({ canSplitVote: true }, 2)).toStrictEqual({ value: 'ran', acquires: 3, inspects: 2 });
  });

  test('gives up after eight retries', async () => {
    expect(await runTask({ canSplitVote: true }, 20)).toStrictEqual({ value: undefined, acquires: 9, inspects: 8 });
  });

  test('does not retry if the lock is really held', async () => {
    await fixture.heldElsewhere('scheduler:poll');
    expect(await runTask({ canSplitVote: true }, 0)).toStrictEqual({ value: undefined, acquires: 1, inspects: 1 });
  });
});
