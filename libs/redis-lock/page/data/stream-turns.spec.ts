import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { StreamTurns } from './stream-turns.js';

describe('The tabs of a browser', () => {
  const original = globalThis.BroadcastChannel;
  /** The tabs that were told to close their streams. */
  let ended: number[];

  beforeEach(() => {
    jest.useFakeTimers();
    ended = [];
    const channels: Channel[] = [];
    class Channel {
      onmessage: ((event: { data: unknown }) => void) | undefined;
      readonly number = channels.push(this);

      postMessage(data: unknown): void {
        for (const other of channels) if (other !== this) setTimeout(() => other.onmessage?.({ data }));
      }
    }
    Object.assign(globalThis, { BroadcastChannel: Channel });
  });
  afterEach(() => {
    Object.assign(globalThis, { BroadcastChannel: original });
    jest.useRealTimers();
  });

  function load(tab: number): StreamTurns {
    const turns: StreamTurns = new StreamTurns(() => {
      ended.push(tab);
      turns.end();
    });
    return turns;
  }

  function open(tab: number): StreamTurns {
    const turns = load(tab);
    turns.begin();
    jest.advanceTimersByTime(10);
    return turns;
  }

  test('keep five streams, and the oldest gives way to a sixth', () => {
    for (const tab of [1, 2, 3, 4, 5]) open(tab);
    expect(ended).toEqual([]);
    open(6);
    expect(ended).toEqual([1]);
  });

  test('keep five streams if six open in the same millisecond', () => {
    for (const turns of [1, 2, 3, 4, 5, 6].map(load)) turns.begin();
    jest.advanceTimersByTime(10);
    expect(ended).toHaveLength(1);
  });

  test("don't count one that was closed or reloaded", () => {
    open(1);
    for (let reloads = 0; reloads < 10; reloads++) open(2).end();
    expect(ended).toEqual([]);
  });
});
