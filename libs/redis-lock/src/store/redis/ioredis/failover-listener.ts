import type { Redis, RedisOptions } from 'ioredis';
import { time } from '../../../shared/time.js';
import type { Address } from './sentinel-list.js';

const SWITCHED = '+switch-master';
const PROMOTED = '+promoted-slave';

/** How long the other Sentinels get to learn of a promotion, in ms. */
const SPREAD_MS = 250;

/** How long a listener waits before it reconnects, in ms. */
const RECONNECT_MS = { ours: 1_500, ioredis: 60_000 };

/** Sentinels share their state every 2 s, so an epoch that is still lower after this many reconnects has been reset. */
const MAX_TIMES_BEHIND = 2;

/** The options of a client that listens for failovers, given those of the connection. */
export function listenerOptions({ sentinelReconnectStrategy: retryStrategy }: RedisOptions): RedisOptions {
  // The user's client may come from another copy of ioredis, so its default is recognized by shape and value.
  const mayBeDefault = retryStrategy?.length === 0 && retryStrategy.prototype !== undefined;
  const sooner = (times: number): number | null | void => {
    const ms = retryStrategy?.(times);
    return ms === RECONNECT_MS.ioredis ? RECONNECT_MS.ours : ms;
  };
  return {
    retryStrategy: mayBeDefault ? sooner : retryStrategy,
    // ioredis would leave a failed resubscription unhandled, which ends the process.
    autoResubscribe: false,
    autoResendUnfulfilledCommands: false,
    maxRetriesPerRequest: 0,
  };
}

/**
 * Reports each failover of one master, maybe more than once, and also if its announcement is missed or late. After a
 * manual failover, the old master grants locks for about 10 s more.
 */
export class FailoverListener {
  readonly clients = new Set<Redis>();

  constructor(
    private readonly masterName: string,
    private readonly open: (sentinel: Address) => Redis,
    private readonly onFailover: (sentinel: Address, newMaster?: string, replaced?: string) => void,
  ) {}

  /** Opens a client for each Sentinel. The previous ones stay until the first of the list listens or fails. */
  listenTo(sentinels: Address[]): void {
    const previous = [...this.clients];
    for (const each of sentinels) this.listen(each, () => each === sentinels[0] && this.close(previous.splice(0)));
  }

  close(clients: Iterable<Redis> = this.clients): void {
    for (const client of clients) if (this.clients.delete(client)) client.disconnect();
  }

  private listen(sentinel: Address, onSettled: () => unknown): void {
    const { masterName } = this;
    const client = this.open(sentinel);
    const announce = (...masters: string[][]): unknown =>
      this.clients.has(client) && this.onFailover(sentinel, ...masters.map((address) => address.join(' ')));
    let knownEpoch: number | undefined;
    let timesBehind = 0;
    let isOurDelay = false;
    const catchUp = async (): Promise<void> => {
      const fields = (await client.call('sentinel', 'master', masterName)) as string[];
      // Each failover raises the epoch. Another address proves nothing: the Sentinel may have come back with old state.
      const epoch = Number(fields[fields.indexOf('config-epoch') + 1]);
      knownEpoch ??= epoch;
      // Such a Sentinel announces a switch as it catches up, when others may still name the old master. Listen later,
      // unless the user's strategy decides when.
      if (epoch < knownEpoch && isOurDelay && ++timesBehind <= MAX_TIMES_BEHIND) return client.disconnect(true);
      if (epoch > knownEpoch) announce();
      [knownEpoch, timesBehind] = [epoch, 0];
    };
    this.clients.add(client.once('close', onSettled));
    client.on('reconnecting', (ms: number) => (isOurDelay = ms === RECONNECT_MS.ours));
    client.on('ready', () => {
      // The question goes first, because a subscriber can't ask. An ACL may allow only the first channel.
      void Promise.allSettled([catchUp(), client.subscribe(SWITCHED), client.subscribe(PROMOTED)]).then(onSettled);
    });
    client.on('message', (channel: string, text: string) => {
      const words = text.split(' ');
      if (channel === SWITCHED && text.startsWith(`${masterName} `)) announce(words.slice(-2), words.slice(-4, -2));
      // The Sentinel that leads a failover announces it only after waiting for all replicas, also for retired ones.
      if (channel === PROMOTED && text.includes(` @ ${masterName} `))
        time.setTimeout(() => announce(words.slice(2, 4), words.slice(-2)), SPREAD_MS).unref();
    });
  }
}
