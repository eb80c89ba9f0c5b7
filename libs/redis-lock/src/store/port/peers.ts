/** The optional part of a store that lets its clients exchange messages. No lock depends on it. */
export interface PeerStore {
  /** Publish/subscribe between the clients. */
  readonly peers?: LockPeers;
}

/** Publish/subscribe between clients. A message may get lost or arrive twice, and isn't kept for later subscribers. */
export interface LockPeers {
  /**
   * Subscribes to some channels, until the subscription is closed. If it throws, the subscription counts as refused.
   */
  listen(channels: readonly [string, ...string[]], listener: PeerListener): PeerSubscription;

  /** Publishes a message to all subscribers of a channel, including the sender. */
  say(channel: string, message: string): Promise<void>;
}

/** The callbacks of a subscription. */
export interface PeerListener {
  /** Call this with each message that arrives. */
  heard(message: string): void;
  /** Call this each time the subscription opens or reopens. Messages from before may have been lost. */
  opened?(): void;
  /** Call this if the store isn't allowed to pass messages, so that none will ever arrive. */
  refused?(): void;
}

/** A subscription that {@link LockPeers.listen} has opened. */
export interface PeerSubscription {
  /** Unsubscribes. */
  close(): Promise<void>;
}
