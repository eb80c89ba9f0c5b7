import type { LockPeers, PeerListener, PeerSubscription } from '../lock-store.js';
import type { Servers } from './connection/servers.js';
import { Subscription } from './connection/subscription.js';
import { inboxPrefix, scratchKey } from './physical-key.js';

export interface RedisPeersDeps {
  /** One for each independent server. */
  readonly servers: readonly Servers[];
  readonly prefix: string;
  readonly commandTimeoutMs: number;
}

/** Passes messages by pub/sub. With several servers, each message goes through all that are reachable. */
export class RedisPeers implements LockPeers {
  private readonly opened = new Set<Subscription>();

  constructor(private readonly deps: RedisPeersDeps) {}

  listen(channels: readonly [string, ...string[]], listener: PeerListener): PeerSubscription {
    const [first, ...others] = channels;
    const names = [this.nameOf(first), ...others.map((name) => this.nameOf(name))] as const;
    let notRefused = this.deps.servers.length;
    const subscriptions = this.deps.servers.map((servers) => {
      const subscription = new Subscription({
        ...this.deps,
        servers,
        channels: names,
        onMessage: (message) => listener.heard(message),
        onOpened: () => listener.opened?.(),
        // If one server refuses, messages may still arrive through the others.
        onRefused: () => --notRefused === 0 && listener.refused?.(),
      });
      this.opened.add(subscription);
      subscription.open();
      return subscription;
    });
    return { close: async () => this.close(subscriptions) };
  }

  async say(channel: string, message: string): Promise<void> {
    const { servers, prefix } = this.deps;
    const publish = ['PUBLISH', this.nameOf(channel), message] as const;
    const ready = servers.flatMap((each) => each.serverFor(scratchKey(prefix)) ?? []).filter(({ isReady }) => isReady);
    await Promise.all(ready.map(async (server) => server.call(channel, publish, 'Redis refuses PUBLISH')));
  }

  async close(subscriptions: Iterable<Subscription> = this.opened): Promise<void> {
    await Promise.all(
      [...subscriptions].map(async (subscription) => {
        this.opened.delete(subscription);
        await subscription.close();
      }),
    );
  }

  /**
   * Channels share the prefix of the inboxes, which every user of the locks may subscribe to. No client's name begins
   * with `@`, so they can't collide.
   */
  private nameOf(channel: string): string {
    return `${inboxPrefix(this.deps.prefix)}@${channel}`;
  }
}
