import type { StoreCommand } from '../../shared/telemetry.js';

/** The optional part of a store that says how long its commands take. */
export interface ObservableStore {
  /** Sets who hears about the commands. Called once, by the client that uses the store. */
  observe?(observer: CommandObserver): void;
}

/** Hears about the commands of a store. */
export interface CommandObserver {
  /** Whether anybody wants to know right now. If not, the store doesn't have to measure anything. */
  readonly isWanted: boolean;
  /** A command was answered, or has failed. */
  answered(command: StoreCommand): void;
}
