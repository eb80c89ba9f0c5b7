const { default: TestRunner } = require('jest-runner');

/** Runs one spec at a time, for specs that keep several processes busy or measure time. */
module.exports = class SerialRunner extends TestRunner {
  /** @override */
  isSerial = true;
};
