import { ownFair } from '../competitors/own.ts';
import type { Workload } from './index.ts';
import { sustain } from './sustained.ts';

/** What order costs must not depend on how many wait. */
function fairWith(count: number): Workload {
  return {
    name: `fair-${count}`,
    title: `\`fair: true\`: ${count.toLocaleString('en')} callers of one process on one key, again and again`,
    takes: ({ name }) => name === ownFair.name,
    run: (context) => sustain(context, count, () => 'key'),
  };
}

export const fairWorkloads = [10, 100, 1_000].map(fairWith);
