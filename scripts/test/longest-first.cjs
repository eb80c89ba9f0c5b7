const { default: Sequencer } = require('@jest/test-sequencer');

/** Specs that run whole programs or many random cases are the slowest. In a fresh clone, Jest has no cached timings to sort by. */
const LONG = /\/test\/(campaigns|cli|docs\/custom-store|flash-sale|package|releases|store\/agreement\/many-runs)[./]/;

/** Keeps Jest's order, but starts slow specs first, so that no core is idle at the end. */
module.exports = class LongestFirst extends Sequencer {
  /** @override @param {import('@jest/test-result').Test[]} tests */
  async sort(tests) {
    const sorted = await super.sort(tests);
    return [...sorted.filter(({ path }) => LONG.test(path)), ...sorted.filter(({ path }) => !LONG.test(path))];
  }
};
