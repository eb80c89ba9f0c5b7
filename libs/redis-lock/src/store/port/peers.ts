/** The optional part of a store that lets its clients exchange messages. No lock depends on it. */
export interface PeerStore {
  /** Publish/subscribe between the clients. */
  readonly peers?: LockPeers;
}

/** Publish/subscribe between clients. A message may get lost or arrive twice, and isn't kept for later subscribers. */
export interface LockPeers {
  /**
   * Subscribes `listener` to the messages that clients publish on `channels`, until the returned subscription is
   * closed. If this method throws, the subscription counts as refused, which means that no message will ever arrive.
   */
  listen(channels: readonly [string, ...string[]], listener: PeerListener): PeerSubscription;

  /** Publishes a message to all subscribers of a channel, including the sender. */
  say(channel: string, message: string): Promise<void>;
}

/** The callbacks of a subscription. */
export interface PeerListener {
  /** Call this with each message that arrives. */
  heard(message: string): void;
  /**
   * Your store calls this each time the subscription to other clients' messages opens or reopens. The call tells the
   * subscriber that earlier messages may have been lost.
   */
  opened?(): void;
  /**
   * Your store calls this if it isn't allowed to pass messages between clients. The call tells the subscriber that no
   * message will ever arrive.
   */
  refused?(): void;
}

/** A subscription that {@link LockPeers.listen} has opened. */
export interface PeerSubscription {
  /** Unsubscribes. */
  close(): Promise<void>;
}
