import assert from 'node:assert/strict';
import { LEASE, COUNTED, UNCOUNTED } from '../test-lock.js';
import type { Feature } from '../feature.js';

const NO_MESSAGE = 'no message arrives';
const WRONG_MESSAGE = 'the message is about something else';

export const messages: Feature = {
  name: 'messages',
  without: 'Waiters are not notified, so they poll with backoff',
  rules: {
    'a grant is announced in the inbox of its client': async (lock) => {
      const received = await lock.subscribeToInbox('b');
      const [holder, waiting] = [lock.member(), lock.member('b')];
      const token = await lock.acquireFree(holder);
      await lock.queue(waiting, UNCOUNTED);
      await lock.release(holder, token);
      await lock.waitUntil(() => received.length > 0, NO_MESSAGE);
      const [, granted] = await lock.holder();
      assert.deepEqual(received, [`${granted} ${waiting} ${lock.key('lock')}`], WRONG_MESSAGE);
    },

    'permits are announced in the same way': async (lock) => {
      const received = await lock.subscribeToInbox('b');
      const waiting = lock.member('b');
      await lock.run('share-acquire', lock.member(), LEASE, Number.MAX_SAFE_INTEGER, 2, 2);
      await lock.run('share-acquire', waiting, LEASE, Number.MAX_SAFE_INTEGER, 2, 2, ...UNCOUNTED);
      await lock.run('share-force', '', 'conformance');
      await lock.waitUntil(() => received.length > 0, NO_MESSAGE);
      const [member, token] = await lock.holder();
      assert.deepEqual([member, received], [waiting, [`${token}*2 ${waiting} ${lock.key('lock')}`]], WRONG_MESSAGE);
    },

    'the holder of a force-released lock is notified': async (lock) => {
      const [received, holder] = [await lock.subscribeToInbox('a'), lock.member()];
      await lock.acquireFree(holder);
      await lock.run('force', '', 'conformance');
      await lock.waitUntil(() => received.length > 0, NO_MESSAGE);
      assert.deepEqual(received, [`forced ${holder} conformance ${lock.key('lock')}`], WRONG_MESSAGE);
    },
  },
};

export const listenerCount: Feature = {
  name: 'listener count',
  without: 'A process that dies while waiting delays the next waiter by 3 s',
  // A Cluster node knows only its own subscribers, so the scripts don't count them there.
  only: 'alone',
  rules: {
    'a member is told whether its inbox is open': async (lock) => {
      await lock.subscribeToInbox('b');
      await lock.acquireFree(lock.member());
      assert.equal((await lock.queue(lock.member('b'), COUNTED))[6], 1, "an open inbox isn't seen");
      assert.equal((await lock.queue(lock.member('deaf'), COUNTED))[6], 0, 'a closed inbox is reported as open');
    },

    'an unsubscribed client is skipped': async (lock) => {
      await lock.subscribeToInbox('b');
      const [holder, unsubscribed, waiting] = [lock.member(), lock.member('deaf'), lock.member('b')];
      const token = await lock.acquireFree(holder);
      for (const member of [unsubscribed, waiting]) await lock.queue(member, COUNTED);
      await lock.release(holder, token);
      assert.notEqual((await lock.holder())[0], unsubscribed, 'the lock goes to a client that is gone');
    },
  },
};
