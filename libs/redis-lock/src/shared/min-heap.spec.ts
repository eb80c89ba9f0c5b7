import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { MinHeap } from './min-heap.js';

test('the first entry of a heap is the smallest and oldest, whatever is added, moved and removed', async () => {
  const step = fc.tuple(fc.nat(19), fc.option(fc.nat(50), { freq: 3 }));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200, size: 'max' }), (steps) => {
      const heap = new MinHeap();
      const entries = Array.from({ length: 20 }, () => ({ priority: 0, sequence: 0, position: -1 }));
      const expected = new Map<number, number>();
      for (const [index, priority] of steps) {
        const entry = entries[index] as (typeof entries)[number];
        expected.delete(index);
        if (priority === null) {
          heap.delete(entry);
        } else {
          heap.set(entry, priority);
          expected.set(index, priority);
        }
      }
      const drained = [];
      for (let { first } = heap; first; { first } = heap) {
        drained.push([entries.indexOf(first), first.priority]);
        heap.delete(first);
      }
      expect(drained).toEqual([...expected].sort(([, one], [, other]) => one - other));
    }),
  );
});
