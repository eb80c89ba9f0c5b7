/**
 * The optional part of a store that records the highest fencing token presented for a name. All clients must share one
 * record, so this needs a single place to store it.
 */
export interface FenceStore {
  /**
   * Stores `command.token` if it's the highest fencing token seen so far for `command.key`, and returns the highest
   * token. Keep this number separately from any lock that has the same key.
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
