const { default: Sequencer } = require('@jest/test-sequencer');

/** What runs whole programs takes longest. A fresh clone has no times of earlier runs, by which Jest would know. */
const LONG = /\/test\/(campaigns|cli|flash-sale|package|releases)\//;

/** Jest's own order, but what takes long begins early, so that no core is idle at the end. */
module.exports = class LongestFirst extends Sequencer {
  /** @override @param {import('@jest/test-result').Test[]} tests */
  async sort(tests) {
    const sorted = await super.sort(tests);
    return [...sorted.filter(({ path }) => LONG.test(path)), ...sorted.filter(({ path }) => !LONG.test(path))];
  }
};
