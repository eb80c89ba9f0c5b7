import TestRunner from 'jest-runner';

/** Runs one spec at a time, for specs that keep several processes busy or measure time. */
export default class SerialRunner extends TestRunner {
  override isSerial = true;
}
