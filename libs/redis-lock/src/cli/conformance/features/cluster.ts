import assert from 'node:assert/strict';
import { UNSEEN } from '../bench.js';
import type { Feature } from '../feature.js';

/** What the names of a lock's keys end with. */
const PARTS = ['lock', 'queue', 'members', 'answer', 'highest', 'trace', 'fence'];

export const cluster: Feature = {
  name: 'Cluster',
  without: 'Locks work on one node at most',
  only: 'cluster',
  rules: {
    'all keys of a lock are in one slot': async (bench) => {
      const slots = PARTS.map(async (part) => bench.wire.call('CLUSTER', 'KEYSLOT', bench.key(part)));
      assert.deepEqual([...new Set(await Promise.all(slots))], [bench.wire.slot], 'they are in several');
    },

    'a node redirects to the node that owns a lock': async (bench, masters) => {
      await bench.take(bench.member());
      for (const other of masters.filter((master) => master !== bench.wire)) {
        const answer = other.call('HKEYS', bench.key('lock')).then(String, ({ message }: Error) => message);
        assert.match(await answer, new RegExp(`^MOVED ${bench.wire.slot} `), "a node serves another node's slot");
      }
    },

    'a message reaches subscribers at every node': async (bench, masters) => {
      const inboxes = await Promise.all(masters.map(async (master) => bench.listen('b', master)));
      const [holder, waiting] = [bench.member(), bench.member('b')];
      const token = await bench.take(holder);
      await bench.queue(waiting, UNSEEN);
      await bench.release(holder, token);
      await bench.until(() => inboxes.every(({ length }) => length > 0), 'a node does not forward it');
    },
  },
};
