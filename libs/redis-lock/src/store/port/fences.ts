/**
 * The optional part of a store that records the highest fencing token presented for a name. All clients must share one
 * record, so this needs a single place to store it.
 */
export interface FenceStore {
  /**
   * Records the token if it's the highest so far for this name, and returns the highest token. The record is
   * independent of the lock with the same name.
   */
  raiseFence?(command: FenceCommand): Promise<number>;
}

/** The arguments of {@link LockStore.raiseFence}. */
export interface FenceCommand {
  readonly key: string;
  readonly token: number;
  /** How long to keep the highest token after it was last presented, in ms. */
  readonly keepMs: number;
}
