/**
 * The optional part of a store that keeps the trace context of a lock's holder, so that the spans of waiting callers
 * can link to it. It's only used if the client has telemetry, and no lock depends on it. Implement both methods or
 * neither.
 */
export interface TraceStore {
  /** Replaces the trace context that is stored for a lock. */
  keepTrace?(command: TraceCommand): Promise<void>;

  /** Returns the trace context that was last stored for a lock; undefined if there is none, or if it has expired. */
  readTrace?(key: string): Promise<string | undefined>;
}

/** The arguments of {@link LockStore.keepTrace}. */
export interface TraceCommand {
  readonly key: string;
  readonly text: string;
  /** How long to keep the text from now, in ms. */
  readonly keepMs: number;
}
