import type { TaskStatus } from '../../../shared/task-status.js';
import { time } from '../../../shared/time.js';
import { currentPause, type Pause, type TaskSettings } from '../data/task-settings.js';

/** The pause that an operator was shown before confirming an action; null if the task wasn't paused. */
export type SeenPause = Pause | null;

/** Somebody has paused the task, or changed its pause, while an operator was deciding. Nothing was changed. */
export class PauseChangedError extends Error {
  constructor(readonly pause: NonNullable<TaskStatus['pause']>) {
    super('The task has been paused in the meantime.');
  }
}

/**
 * Keeps an action from replacing or ending a pause that its operator doesn't know of. A pause that has ended since is
 * no obstacle.
 * @throws PauseChangedError
 */
export function requireSeenPause(settings: TaskSettings, seen: SeenPause): void {
  const current = currentPause(settings, time.wallNow());
  if (!current) return;
  const { since, until, by } = current;
  if (since !== seen?.since || until !== seen.until || by !== seen.by)
    throw new PauseChangedError({ since, until, by });
}
