/** Derives a task's health from its record. The page and the command line import this file too; see frames.ts. */

interface Run {
  readonly at: number;
  readonly ms?: number;
  readonly failed: boolean;
  readonly abandoned?: boolean;
  readonly tick?: number;
}

interface Task<Each extends Run = Run> {
  /** The latest first. */
  readonly runs: readonly Each[];
  readonly lastFailure?: Each | undefined;
  readonly lastSuccess?: number | undefined;
  readonly missed?: { readonly tick: number } | undefined;
}

/** Whether a run has ended, in whatever way. */
export function hasEnded({ ms, failed, abandoned = false }: Run): boolean {
  return ms !== undefined || failed || abandoned;
}

/** Whether a run has ended without success. */
export function hasFailed({ failed, abandoned = false }: Run): boolean {
  return failed || abandoned;
}

/** The last run that has ended, if it failed. A run in progress doesn't clear the failure yet. */
export function currentFailure<Each extends Run>({ runs }: Task<Each>): Each | undefined {
  const last = runs.find(hasEnded);
  return last && hasFailed(last) ? last : undefined;
}

/** Whether a tick was missed, and no run has succeeded since. */
export function isBehind({ missed, lastSuccess = 0 }: Task): boolean {
  return missed !== undefined && missed.tick > lastSuccess;
}

/** The ticks that failed or were missed and have no successful or running repeat, the latest first. */
export function ticksToRepeat({ runs, lastFailure, missed }: Task): number[] {
  const ticks = new Set([...runs.filter(hasFailed), lastFailure, missed].flatMap((each) => each?.tick ?? []));
  for (const run of runs) if (!hasFailed(run) && run.tick !== undefined) ticks.delete(run.tick);
  return [...ticks].sort((one, other) => other - one);
}
