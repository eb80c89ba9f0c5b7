import { expect, test } from '@jest/globals';
import { waitFor } from '../../../../../test/support/wait-for.js';
import { Deadlines } from '../../shared/deadlines.js';
import { LockUnavailableError } from '../../shared/lock.errors.js';
import type { LockStore } from '../../store/lock-store.js';
import { createCommandTimeout } from './command-timeout.js';
import { Releases } from './releases.js';
import type { ClientSettings } from '../model/settings.js';

const HOUR = 3_600_000;
const lease = { key: 'order', member: 'a#1', token: 1, leaseMs: HOUR, remainingAt: () => HOUR };

/** A store that is away, and how often it was asked. */
function away(commandTimeoutMs: number): { releases: Releases; attempts: () => number } {
  let attempts = 0;
  const store = {
    release: async () => {
      attempts++;
      throw new LockUnavailableError('order', 'Redis is away');
    },
  } as unknown as LockStore;
  const settings = { commandTimeoutMs, backoff: { initialMs: HOUR, maxMs: HOUR } } as ClientSettings;
  const inTime = createCommandTimeout(new Deadlines(), commandTimeoutMs);
  return { releases: new Releases({ store, settings, inTime }), attempts: () => attempts };
}

test('a release is tried again before its time is over, however long the back-off is', async () => {
  const { releases, attempts } = away(100);
  const outcomes: string[] = [];
  expect(await releases.release(lease, 0, undefined, (outcome) => (outcomes.push(outcome), outcome))).toBe('unknown');
  expect(outcomes).toEqual(['unknown']);
  await waitFor(() => attempts() >= 2);
  await releases.stop();
});

test('what stops does not wait for a back-off', async () => {
  const { releases, attempts } = away(HOUR);
  const released = releases.release(lease, 0, undefined, (outcome) => outcome);
  await waitFor(() => attempts() === 1);
  await releases.stop();
  expect(await released).toBe('unknown');
  expect(attempts()).toBe(1);
});

test('what stops during an attempt starts no back-off after it', async () => {
  const { releases, attempts } = away(HOUR);
  releases.releaseInBackground({ key: 'order', member: 'a#1', minHoldMs: 0, leaseMs: HOUR });
  await releases.stop();
  expect(attempts()).toBe(1);
});
