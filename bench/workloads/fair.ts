import { ownFair } from '../competitors/own.ts';
import { sustain } from './sustained.ts';

/**
 * What order costs must not depend on how many wait.
 *
 * @param {number} count
 * @returns {import('./index.ts').Workload}
 */
function fairWith(count) {
  return {
    name: `fair-${count}`,
    title: `\`fair: true\`: ${count.toLocaleString('en')} callers of one process on one key, again and again`,
    takes: ({ name }) => name === ownFair.name,
    run: (context) => sustain(context, count, () => 'key'),
  };
}

export const fairWorkloads = [10, 100, 1_000].map(fairWith);
