import type { CommandObserver } from '../../lock-store.js';
import { time } from '../../../shared/time.js';

/** Reports the duration of a store's commands to its observer, while the observer wants them. */
export class ObservedCommands {
  observer: CommandObserver | undefined;

  /** Starts timing a command. Returns the callback for its outcome, or undefined if no measurement is wanted. */
  onSent(script: string): ((error?: unknown) => void) | undefined {
    const { observer } = this;
    if (!observer?.isWanted) return undefined;
    const at = time.now();
    return (error) => observer.answered({ script, durationMs: time.now() - at, error });
  }
}
