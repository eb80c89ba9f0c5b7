/** The host of a process or a server. Its clocks can be wrong, and it can be paused or dead. */
export class Machine {
  isAlive = true;
  /** The machine is paused until this time, in ms of true time. */
  stoppedUntil = 0;
  /** How long the monotonic clock has been suspended in total, in ms. */
  sleptMs = 0;

  /**
   * @param {string} name
   * @param {object} [clocks]
   * @param {number} [clocks.rate] how many ms the clocks advance per true ms
   * @param {number} [clocks.startedMs] what its monotonic clock shows at the beginning
   * @param {number} [clocks.wallMs] what its wall clock shows at the beginning
   * @param {number} [clocks.lateMs] how late timers fire
   */
  constructor(name, { rate = 1, startedMs = 0, wallMs = 0, lateMs = 0 } = {}) {
    this.name = name;
    this.rate = rate;
    this.startedMs = startedMs;
    this.wallMs = wallMs;
    this.lateMs = lateMs;
  }

  /** @param {number} time */
  monotonicAt(time) {
    return this.startedMs + time * this.rate;
  }

  /** @param {number} time */
  wallAt(time) {
    return this.wallMs + time * this.rate;
  }

  /**
   * Suspends the machine and its monotonic clock, as Linux does in a virtual machine.
   *
   * @param {number} now
   * @param {number} ms
   */
  suspend(now, ms) {
    this.stoppedUntil = now + ms;
    this.sleptMs += ms;
    this.startedMs -= ms * this.rate;
  }

  /** Converts a reading of the monotonic clock to true time. @param {number} monotonic */
  timeOf(monotonic) {
    return (monotonic - this.startedMs) / this.rate;
  }
}
