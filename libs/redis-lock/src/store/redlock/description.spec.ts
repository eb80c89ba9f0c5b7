import { describe, expect, test } from '@jest/globals';
import type { ServerDescription } from '../redis/scripts/describe.js';
import { mergeDescriptions } from './description.js';

const FREE: ServerDescription = {
  holders: [],
  waiters: [],
  queued: 0,
  limit: undefined,
  restMs: undefined,
  handedOff: false,
};

function heldBy(member: string, waiting: readonly string[] = []): ServerDescription {
  const waiters = waiting.map((each) => ({ member: each, since: 1, share: undefined, listening: undefined }));
  const holder = { member, token: 7, remainingMs: 1_000, confirmed: true, permits: undefined };
  return { ...FREE, holders: [holder], waiters, queued: waiters.length };
}

function merged(...servers: ServerDescription[]): object {
  const { holders, waiters, queued } = mergeDescriptions('order', servers, 2);
  return {
    holders: holders.map(({ member, nodes: count }) => [member, count]),
    waiters: waiters.map(({ member }) => member),
    queued,
  };
}

describe('mergeDescriptions with three servers', () => {
  test('lists a member as waiting if it holds the lock only on the server that the holder missed', () => {
    const description = merged(heldBy('a', ['b']), heldBy('a', ['b']), heldBy('b'));
    expect(description).toEqual({ holders: [['a', 2]], waiters: ['b'], queued: 1 });
  });

  test('does not list a holder as waiting even if one server still has it queued', () => {
    expect(merged(heldBy('b'), heldBy('b'), heldBy('a', ['b']))).toEqual({
      holders: [['b', 2]],
      waiters: [],
      queued: 0,
    });
  });

  test('lists every reported holder with its number of servers if none has a majority', () => {
    expect(merged(heldBy('a'), heldBy('b'), FREE)).toEqual({
      holders: [
        ['a', 1],
        ['b', 1],
      ],
      waiters: [],
      queued: 0,
    });
  });

  test('dates a waiter from the server that queued it first', () => {
    const queuedAt = (since: number): ServerDescription => ({
      ...FREE,
      waiters: [{ member: 'b', since, share: undefined, listening: undefined }],
    });
    expect(mergeDescriptions('order', [2, 1, 3].map(queuedAt), 2).waiters).toMatchObject([{ since: 1 }]);
  });
});
