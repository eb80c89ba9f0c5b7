import type { LockPeers, PeerListener, PeerSubscription } from 'nestjs-redis-lock/store';
import { Store } from './store.js';

abstract class BrokenPeers extends Store implements LockPeers {
  override readonly peers: LockPeers = this;

  listen(channels: readonly [string, ...string[]], listener: PeerListener): PeerSubscription {
    return this.sound.peers.listen(channels, listener);
  }

  async say(channel: string, message: string): Promise<void> {
    await this.sound.peers.say(channel, message);
  }
}

export class HearsOneChannelOnly extends BrokenPeers {
  override listen([first]: readonly [string, ...string[]], listener: PeerListener): PeerSubscription {
    return super.listen([first], listener);
  }
}

export class TellsEverybody extends BrokenPeers {
  override listen(_: readonly [string, ...string[]], listener: PeerListener): PeerSubscription {
    return super.listen(['all'], listener);
  }

  override async say(_: string, message: string): Promise<void> {
    await super.say('all', message);
  }
}

export class NeverStopsListening extends BrokenPeers {
  override listen(channels: readonly [string, ...string[]], listener: PeerListener): PeerSubscription {
    super.listen(channels, listener);
    return { close: async () => undefined };
  }
}
