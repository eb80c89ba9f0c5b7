import type { StoreCommand } from '../../shared/telemetry.js';

/** The optional part of a store that reports how long its commands take, for metrics. */
export interface ObservableStore {
  /**
   * Registers the observer to which the store reports the duration and outcome of each command, for metrics. The client
   * that uses the store calls this method once.
   */
  observe?(observer: CommandObserver): void;
}

/** Receives the duration and outcome of a store's commands. */
export interface CommandObserver {
  /**
   * Whether the client wants measurements of the store's commands right now. While it's false, the store doesn't have
   * to time or report its commands.
   */
  readonly isWanted: boolean;
  /** Call this when a command has received its reply, or has failed. */
  answered(command: StoreCommand): void;
}
