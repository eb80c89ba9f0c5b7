import type { LockPeers, PeerListener, PeerSubscription } from '../lock-store.js';
import type { RedisConnection } from './connection/redis-connection.js';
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
    let notRefused = this.deps.servers.length;
    const subscriptions = this.deps.servers.map((servers) => {
      const subscription = new Subscription({
        ...this.deps,
        servers,
        channels: [this.nameOf(first, servers), ...others.map((name) => this.nameOf(name, servers))],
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
    const ready = servers.flatMap((each) => each.serverFor(scratchKey(prefix)) ?? []).filter(({ isReady }) => isReady);
    const publish = async (server: RedisConnection): Promise<unknown> =>
      server.call(channel, ['PUBLISH', this.nameOf(channel, server), message], 'Redis refuses PUBLISH');
    await Promise.all(ready.map(publish));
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
   * with `@`, so they can't collide. Pub/sub ignores database numbers, so the name has to keep them apart.
   */
  private nameOf(channel: string, { database }: Servers): string {
    return `${inboxPrefix(this.deps.prefix)}@${channel}${database === 0 ? '' : `@db${database}`}`;
  }
}
