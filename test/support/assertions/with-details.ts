import { expect } from '@jest/globals';

/** Matches a lock error whose `details` contain this text, also in `toThrow`, which would look at its `message`. */
export function withDetails(text: string | RegExp): object {
  const details = typeof text === 'string' ? expect.stringContaining(text) : expect.stringMatching(text);
  return expect.objectContaining({ details });
}
