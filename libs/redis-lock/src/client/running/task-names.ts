import type { LockLogger } from '../../shared/logger.js';
import type { LockKey } from '../key/lock-key.js';

interface Named {
  /** Each task has a key object of its own, which lives as long as the task does. */
  readonly key: WeakRef<LockKey>;
  readonly task: string;
  readonly isReplaceable: boolean;
}

/** Warns if two scheduled tasks have the same key, because each would skip its run while the other is running. */
export class TaskNames {
  private readonly latest = new Map<string, Named>();
  private readonly dropped = new FinalizationRegistry<string>((text) => {
    if (!this.latest.get(text)?.key.deref()) this.latest.delete(text);
  });

  constructor(private readonly logger: LockLogger) {}

  /**
   * Adds a task. Nobody tells us when a job is deleted, so a task created at runtime is taken to replace the previous
   * one of its name. Only if that one runs again are there two.
   * @param task names the task in messages: `Jobs.report`.
   * @returns what a replaceable task calls before each run.
   */
  add(key: LockKey, task: string, isReplaceable = false): () => void {
    const other = this.latest.get(key.text);
    const own: Named = { key: new WeakRef(key), task, isReplaceable };
    this.latest.set(key.text, own);
    this.dropped.register(key, key.text);
    if (other && !(other.isReplaceable && isReplaceable)) this.warn(key, other, own);
    let hasWarned = false;
    return () => {
      const latest = this.latest.get(key.text);
      if (hasWarned || latest === own || !latest?.isReplaceable) return;
      hasWarned = true;
      this.warn(key, own, latest);
    };
  }

  private warn({ text }: LockKey, first: Named, second: Named): void {
    this.logger.warn(
      `Two scheduled tasks share the lock "${text}": ${first.task} and ${second.task}. When one runs, the other ` +
        'is skipped. Give each a unique name.',
    );
  }
}
