import { runInBackground } from '../../shared/async-context.js';
import type { LockPeers, PeerListener, PeerSubscription } from '../lock-store.js';
import { time } from '../../shared/time.js';

/** Passes messages between the clients of one store. They arrive asynchronously, as they do over a network. */
export class MemoryPeers implements LockPeers {
  private readonly listeners = new Map<PeerListener, readonly string[]>();

  listen(channels: readonly [string, ...string[]], listener: PeerListener): PeerSubscription {
    this.listeners.set(listener, channels);
    runInBackground(() => time.setImmediate(() => this.listeners.has(listener) && listener.opened?.()));
    return { close: async () => void this.listeners.delete(listener) };
  }

  async say(channel: string, message: string): Promise<void> {
    runInBackground(() =>
      time.setImmediate(() => {
        for (const [listener, channels] of this.listeners) if (channels.includes(channel)) listener.heard(message);
      }),
    );
  }
}
