import assert from 'node:assert/strict';
import { LEASE, SEEN, UNSEEN } from '../bench.js';
import type { Feature } from '../feature.js';

const SILENCE = 'no message arrives';
const WRONG = 'the message is about something else';

export const messages: Feature = {
  name: 'messages',
  without: 'Waiters are not notified, so they poll with backoff',
  rules: {
    'a grant is announced in the inbox of its client': async (bench) => {
      const heard = await bench.listen('b');
      const [holder, waiting] = [bench.member(), bench.member('b')];
      const token = await bench.take(holder);
      await bench.queue(waiting, UNSEEN);
      await bench.release(holder, token);
      await bench.until(() => heard.length > 0, SILENCE);
      const [, granted] = await bench.holder();
      assert.deepEqual(heard, [`${granted} ${waiting} ${bench.key('lock')}`], WRONG);
    },

    'permits are announced in the same way': async (bench) => {
      const heard = await bench.listen('b');
      const waiting = bench.member('b');
      await bench.run('share-acquire', bench.member(), LEASE, Number.MAX_SAFE_INTEGER, 2, 2);
      await bench.run('share-acquire', waiting, LEASE, Number.MAX_SAFE_INTEGER, 2, 2, ...UNSEEN);
      await bench.run('share-force', '', 'conformance');
      await bench.until(() => heard.length > 0, SILENCE);
      const [member, token] = await bench.holder();
      assert.deepEqual([member, heard], [waiting, [`${token}*2 ${waiting} ${bench.key('lock')}`]], WRONG);
    },

    'the holder of a force-released lock is notified': async (bench) => {
      const [heard, holder] = [await bench.listen('a'), bench.member()];
      await bench.take(holder);
      await bench.run('force', '', 'conformance');
      await bench.until(() => heard.length > 0, SILENCE);
      assert.deepEqual(heard, [`forced ${holder} conformance ${bench.key('lock')}`], WRONG);
    },
  },
};

export const listenerCount: Feature = {
  name: 'listener count',
  without: 'A process that dies while waiting delays the next waiter by 3 s',
  // A node of a Cluster knows only its own subscribers, so nobody is counted there.
  only: 'alone',
  rules: {
    'a member is told whether its inbox is open': async (bench) => {
      await bench.listen('b');
      await bench.take(bench.member());
      assert.equal((await bench.queue(bench.member('b'), SEEN))[6], 1, "an open inbox isn't seen");
      assert.equal((await bench.queue(bench.member('deaf'), SEEN))[6], 0, 'a closed inbox is reported as open');
    },

    'an unsubscribed client is skipped': async (bench) => {
      await bench.listen('b');
      const [holder, deaf, waiting] = [bench.member(), bench.member('deaf'), bench.member('b')];
      const token = await bench.take(holder);
      for (const member of [deaf, waiting]) await bench.queue(member, SEEN);
      await bench.release(holder, token);
      assert.notEqual((await bench.holder())[0], deaf, 'the lock goes to a client that is gone');
    },
  },
};
