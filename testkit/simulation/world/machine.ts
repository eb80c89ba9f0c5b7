/** The host of a process or a server. Its clocks can be wrong, and it can be paused or dead. */
export class Machine {
  isAlive = true;
  /** The machine is paused until this time, in ms of true time. */
  stoppedUntil = 0;
  /** How long the monotonic clock has been suspended in total, in ms. */
  sleptMs = 0;
  name: string;
  rate;
  startedMs;
  wallMs;
  lateMs;

  constructor(
    name: string,
    {
      rate = 1,
      startedMs = 0,
      wallMs = 0,
      lateMs = 0,
    }: {
      /** How many ms the clocks advance per true ms. */
      rate?: number;
      /** What its monotonic clock shows at the beginning. */
      startedMs?: number;
      /** What its wall clock shows at the beginning. */
      wallMs?: number;
      /** How late timers fire. */
      lateMs?: number;
    } = {},
  ) {
    this.name = name;
    this.rate = rate;
    this.startedMs = startedMs;
    this.wallMs = wallMs;
    this.lateMs = lateMs;
  }

  monotonicAt(time: number) {
    return this.startedMs + time * this.rate;
  }

  wallAt(time: number) {
    return this.wallMs + time * this.rate;
  }

  /** Suspends the machine and its monotonic clock, as Linux does in a virtual machine. */
  suspend(now: number, ms: number) {
    this.stoppedUntil = now + ms;
    this.sleptMs += ms;
    this.startedMs -= ms * this.rate;
  }

  /** Converts a reading of the monotonic clock to true time. */
  timeOf(monotonic: number) {
    return (monotonic - this.startedMs) / this.rate;
  }
}
