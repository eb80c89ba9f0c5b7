import type { Redis, RedisOptions } from 'ioredis';
import { time } from '../../../shared/time.js';
import { isDenied } from '../errors/redis-errors.js';
import { fieldOf, type Address } from './sentinel-list.js';
import type { Heard, SentinelTrust } from './sentinel-trust.js';

const SWITCHED = '+switch-master';
const PROMOTED = '+promoted-slave';
/** Only an elected leader with a good replica announces this, 50 to 100 ms before it promotes that replica. */
const SELECTED = '+selected-slave';
const CHANNELS = [SWITCHED, PROMOTED, SELECTED];

/** The steps of a failover between the selection and the promotion. */
const PROMOTING = /^(send_slaveof_noone|wait_promotion)$/;

/** How long the other Sentinels get to learn of a promotion, in ms. */
const SPREAD_MS = 250;

/** How long a listener waits before it reconnects, in ms. */
const RECONNECT_MS = { ours: 1_500, ioredis: 60_000 };

/** The options of a client that listens for failovers, given those of the connection. */
export function listenerOptions({ sentinelReconnectStrategy: retryStrategy }: RedisOptions): RedisOptions {
  // The user's client may come from another copy of ioredis, so its default is recognized by shape and value. If the
  // user's own `function` has no parameters and returns 60,000, it's mistaken for that default. An arrow function
  // isn't.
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

/** The connection for which a listener works. */
export interface ListenerOwner {
  open(sentinel: Address): Redis;
  /** A replica of our master is being promoted. `isLate`: that began before we listened. */
  onPromoting(isLate: boolean): void;
  onFailover(): void;
  /** A Sentinel's ACL denies us these channels. */
  onDenied(channels: readonly string[]): void;
}

/**
 * Reports each failover of one master, maybe more than once, and also if its announcement is missed or late. After a
 * manual failover, the old master grants locks for about 10 s more.
 */
export class FailoverListener {
  readonly clients = new Set<Redis>();

  constructor(
    private readonly masterName: string,
    private readonly trust: SentinelTrust,
    private readonly owner: ListenerOwner,
  ) {}

  /** Opens a client for each Sentinel. The previous ones stay until the first of the list listens or fails. */
  listenTo(sentinels: Address[]): void {
    const previous = [...this.clients];
    for (const [at, sentinel] of sentinels.entries())
      this.listen({ sentinel, isFirst: at === 0, timesBehind: 0 }, () => at === 0 && this.close(previous.splice(0)));
  }

  close(clients: Iterable<Redis> = this.clients): void {
    for (const client of clients) if (this.clients.delete(client)) client.disconnect();
  }

  private listen(heard: Heard, onSettled: () => unknown): void {
    const { masterName, trust, owner } = this;
    const client = owner.open(heard.sentinel);
    const report = (judge: () => boolean | 'later'): void => {
      const verdict = this.clients.has(client) && judge();
      if (verdict === 'later') client.disconnect(true);
      else if (verdict) owner.onFailover();
    };
    const reportPromoting = (replaced: string, isLate: boolean): void => {
      if (this.clients.has(client) && trust.isLatest(replaced)) owner.onPromoting(isLate);
    };
    // The user's own strategy may take too long to listen again.
    let isOurDelay = false;
    const catchUp = async (): Promise<void> => {
      const pendingId = client.call('sentinel', 'myid').catch(() => undefined);
      const fields = (await client.call('sentinel', 'master', masterName)) as string[];
      const step = fieldOf(fields, 'failover-state') ?? '';
      const isFinishing = step.startsWith('reconf');
      const master = `${fieldOf(fields, 'ip')} ${fieldOf(fields, 'port')}`;
      if (PROMOTING.test(step)) reportPromoting(master, true);
      const state = { id: await pendingId, master, epoch: Number(fieldOf(fields, 'config-epoch')), isFinishing };
      report(() => trust.onListening(heard, state, isOurDelay));
    };
    this.clients.add(client.once('close', onSettled));
    client.on('reconnecting', (ms: number) => (isOurDelay = ms === RECONNECT_MS.ours));
    client.on('ready', () => {
      // The questions go first, because a subscriber can't ask.
      void Promise.allSettled([catchUp(), this.subscribe(client)]).then(onSettled);
    });
    client.on('message', (channel: string, text: string) => {
      const addressAt = (index: number): string => text.split(' ').splice(index, 2).join(' ');
      if (channel === SWITCHED && text.startsWith(`${masterName} `))
        report(() => trust.onSwitched(heard, addressAt(-2), addressAt(-4)));
      if (channel === SELECTED && text.includes(` @ ${masterName} `)) reportPromoting(addressAt(-2), false);
      // The Sentinel that leads a failover announces it only after waiting for all replicas, also for retired ones.
      if (channel === PROMOTED && text.includes(` @ ${masterName} `))
        time.setTimeout(() => report(() => trust.onPromoted(heard, addressAt(2), addressAt(-2))), SPREAD_MS).unref();
    });
  }

  /** Each channel has a command of its own, because an ACL may allow only some. */
  private async subscribe(client: Redis): Promise<void> {
    const areDenied = await Promise.all(
      CHANNELS.map(async (each) => client.subscribe(each).then(() => false, isDenied)),
    );
    const denied = CHANNELS.filter((_, at) => areDenied[at]);
    if (denied.length > 0) this.owner.onDenied(denied);
  }
}
