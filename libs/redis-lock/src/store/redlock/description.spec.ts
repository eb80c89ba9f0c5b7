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

function merged(...nodes: ServerDescription[]): object {
  const { holders, waiters, queued } = mergeDescriptions('order', nodes, 2);
  return {
    holders: holders.map(({ member, nodes: count }) => [member, count]),
    waiters: waiters.map(({ member }) => member),
    queued,
  };
}

describe('What three nodes say about a lock', () => {
  test('a caller that waits, and has the one node that missed the lock → it waits, and does not hold', () => {
    const said = merged(heldBy('a', ['b']), heldBy('a', ['b']), heldBy('b'));
    expect(said).toEqual({ holders: [['a', 2]], waiters: ['b'], queued: 1 });
  });

  test('a holder that a node remembers as waiting → it holds', () => {
    expect(merged(heldBy('b'), heldBy('b'), heldBy('a', ['b']))).toEqual({
      holders: [['b', 2]],
      waiters: [],
      queued: 0,
    });
  });

  test('nobody has a majority → all that are named, with the number of their nodes', () => {
    expect(merged(heldBy('a'), heldBy('b'), FREE)).toEqual({
      holders: [
        ['a', 1],
        ['b', 1],
      ],
      waiters: [],
      queued: 0,
    });
  });
});
