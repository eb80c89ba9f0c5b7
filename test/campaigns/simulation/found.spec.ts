import { describe, expect, test } from '@jest/globals';
import { createLockClient, MemoryLockStore } from 'nestjs-redis-lock';
import { Link, sleep } from '../../support/link.js';
import { withFakeTimers } from '../../support/no-time.js';

const logger = { warn: (): void => undefined };

describe('Bugs that the simulation found', () => {
  test('a late grant message does not end the lock of the remaining readers', async () =>
    withFakeTimers(async () => {
      const store = new MemoryLockStore();
      const link = new Link(store);
      await using readers = createLockClient({ store: link, logger });
      await using writers = createLockClient({ store, logger });
      const writer = await writers.readWrite('doc').write.acquire();
      const { read } = readers.readWrite('doc');
      const waiting = [read.acquire(), read.acquire()];
      await sleep(20);
      // They find out by asking that it is their turn, after 1.5 s.
      Object.assign(link.faults, { lateGrants: 1, byMs: 2_000 });
      await writer.release();
      const [first, second] = await Promise.all(waiting);
      await first?.release();
      await sleep(2_500);
      const isOpen = (await writers.readWrite('doc').write.tryAcquire()) !== null;
      expect({ isHeld: second?.held, isOpen }).toEqual({ isHeld: true, isOpen: false });
      await second?.release();
    }));
});
