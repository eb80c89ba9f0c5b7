import assert from 'node:assert/strict';
import type { LockPeers, PeerSubscription } from '../../store/lock-store.js';
import type { StoreHarness } from './store-harness.js';
import type { Checks } from './checks.js';
import { until } from './polling.js';

/** What clients hear of each other. */
export const peerChecks: Checks = {
  'passes a message to everybody who listens to its channel, and to nobody else': async (bench) => {
    const [one, other, elsewhere] = [new Listener(), new Listener(), new Listener()];
    await one.listen(bench, 'a', 'b');
    await other.listen(bench, 'b');
    await elsewhere.listen(bench, 'c');
    const peers = peersOf(bench);
    await peers.say(`${bench.key}-b`, 'to b');
    await peers.say(`${bench.key}-a`, 'to a');
    await peers.say(`${bench.key}-c`, 'to c');
    await one.waitFor('to a');
    await other.waitFor('to b');
    await elsewhere.waitFor('to c');
    assert.deepEqual([...one.heard].sort(), ['to a', 'to b']);
    assert.deepEqual([...other.heard, ...elsewhere.heard], ['to b', 'to c']);
    await Promise.all([one, other, elsewhere].map(async (listener) => listener.close()));
  },

  'passes on nothing after the subscription has closed': async (bench) => {
    const [gone, there] = [new Listener(), new Listener()];
    await gone.listen(bench, 'a');
    await there.listen(bench, 'a');
    await gone.close();
    await peersOf(bench).say(`${bench.key}-a`, 'hello');
    await there.waitFor('hello');
    assert.deepEqual([...gone.heard], []);
    await there.close();
  },
};

function peersOf({ store }: StoreHarness): LockPeers {
  return store.peers ?? assert.fail('this store has no peers');
}

/** Remembers each message once, because it may arrive twice. */
class Listener {
  readonly heard = new Set<string>();
  private isOpen = false;
  private subscription: PeerSubscription | undefined;

  async listen(bench: StoreHarness, ...names: readonly [string, ...string[]]): Promise<void> {
    const [first, ...others] = names.map((name) => `${bench.key}-${name}`) as [string, ...string[]];
    this.subscription = peersOf(bench).listen([first, ...others], {
      heard: (message) => void this.heard.add(message),
      opened: () => (this.isOpen = true),
    });
    await until('the subscription is open', () => this.isOpen);
  }

  async waitFor(message: string): Promise<void> {
    await until(`"${message}" arrives`, () => this.heard.has(message));
  }

  async close(): Promise<void> {
    await this.subscription?.close();
  }
}
