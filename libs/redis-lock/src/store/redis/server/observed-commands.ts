import type { CommandObserver } from '../../lock-store.js';
import { time } from '../../../shared/time.js';

/** Tells the observer of a store how long its commands take, while somebody wants to know. */
export class ObservedCommands {
  observer: CommandObserver | undefined;

  /** A command is being sent. Returns what hears its answer; undefined if nobody wants to know. */
  onSent(script: string): ((error?: unknown) => void) | undefined {
    const { observer } = this;
    if (!observer?.isWanted) return undefined;
    const at = time.now();
    return (error) => observer.answered({ script, durationMs: time.now() - at, error });
  }
}
