/** A cron job that is behind fires twice at once, with the same `Date`. So only a third call is surely a loop. */
const CALLS_OF_JOB = 2;

/** Notices that one firing of a cron job calls a task repeatedly, as a loop over tenants does. */
export class FiringCalls {
  /** By the task's name, because a loop may create a new `guard` for each call. */
  private readonly counts = new WeakMap<Date, Map<string, number>>();

  /** Counts a call, and returns whether the scheduler can't have made it. */
  countCall(firing: Date, task: string): boolean {
    const count = (this.counts.get(firing)?.get(task) ?? 0) + 1;
    this.set(firing, task, count);
    return count > CALLS_OF_JOB;
  }

  /** By the end of a run, the scheduler has made its calls. */
  noteRunEnded(firing: Date, task: string): void {
    this.set(firing, task, CALLS_OF_JOB);
  }

  private set(firing: Date, task: string, count: number): void {
    this.counts.getOrInsertComputed(firing, () => new Map()).set(task, count);
  }
}
