import assert from 'node:assert/strict';
import { UNCOUNTED } from '../test-lock.js';
import type { Feature } from '../feature.js';

/** What the names of a lock's keys end with. */
const PARTS = ['lock', 'queue', 'members', 'answer', 'highest', 'trace', 'fence'];

export const cluster: Feature = {
  name: 'Cluster',
  without: 'Locks work on one node at most',
  only: 'cluster',
  rules: {
    'all keys of a lock are in one slot': async (lock) => {
      const slots = PARTS.map(async (part) => lock.connection.call('CLUSTER', 'KEYSLOT', lock.key(part)));
      assert.deepEqual([...new Set(await Promise.all(slots))], [lock.connection.slot], 'they are in several');
    },

    'a node redirects to the node that owns a lock': async (lock, masters) => {
      await lock.acquireFree(lock.member());
      for (const other of masters.filter((master) => master !== lock.connection)) {
        const reply = other.call('HKEYS', lock.key('lock')).then(String, ({ message }: Error) => message);
        assert.match(await reply, new RegExp(`^MOVED ${lock.connection.slot} `), "a node serves another node's slot");
      }
    },

    'a message reaches subscribers at every node': async (lock, masters) => {
      const inboxes = await Promise.all(masters.map(async (master) => lock.subscribeToInbox('b', master)));
      const [holder, waiting] = [lock.member(), lock.member('b')];
      const token = await lock.acquireFree(holder);
      await lock.queue(waiting, UNCOUNTED);
      await lock.release(holder, token);
      await lock.waitUntil(() => inboxes.every(({ length }) => length > 0), 'a node does not forward it');
    },
  },
};
