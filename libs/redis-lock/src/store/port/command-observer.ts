import type { StoreCommand } from '../../shared/telemetry.js';

/** The optional part of a store that reports how long its commands take, for metrics. */
export interface ObservableStore {
  /** Sets the observer of the commands. The client that uses the store calls this once. */
  observe?(observer: CommandObserver): void;
}

/** Receives the duration and outcome of a store's commands. */
export interface CommandObserver {
  /** Whether measurements are wanted right now. If not, the store doesn't have to measure anything. */
  readonly isWanted: boolean;
  /** Call this when a command has received its reply, or has failed. */
  answered(command: StoreCommand): void;
}
