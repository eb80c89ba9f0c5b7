import { connect as connectTcp } from 'node:net';
import { connect as connectTls } from 'node:tls';
import * as ioredis from 'ioredis';
import type { Redis, SentinelAddress } from 'ioredis';
import { time } from '../../../shared/time.js';
import { FailoverListener, listenerOptions } from './failover-listener.js';
import { keepAlive } from '../ioredis/keep-alive.js';
import { PromotionPause } from './promotion-pause.js';
import { openSentinel, type SentinelOptions } from './sentinel-client.js';
import {
  CHANNELS_DENIED,
  channelsDeniedError,
  noMasterError,
  SENTINEL_DOWN,
  unreachableError,
} from './sentinel-errors.js';
import { SentinelList, type Address } from './sentinel-list.js';
import { SentinelQuery } from './sentinel-query.js';
import { SentinelTrust } from './sentinel-trust.js';

type Emit = (event: string, error: Error) => void;

/** A master as the Sentinels name it, and where we can reach it. */
type Master = { named: string; address: SentinelAddress };

// A mock of the ioredis module has no connector, and the library must still load. Vitest's throws if we read it.
const Base = (('AbstractConnector' in ioredis && ioredis.AbstractConnector) ||
  Object) as typeof ioredis.AbstractConnector;

/** Connects to the master that the Sentinels name. Their clients close with the connection, whatever they wait for. */
export class ManagedSentinelConnector extends Base {
  private readonly sentinels: SentinelList;
  private readonly trust: SentinelTrust;
  private readonly pause = new PromotionPause();
  private emit: Emit = () => undefined;
  private query: SentinelQuery | undefined;
  private listener: FailoverListener | undefined;

  constructor(private readonly options: SentinelOptions) {
    super(options.disconnectTimeout);
    this.sentinels = new SentinelList(options);
    this.trust = new SentinelTrust(this.sentinels.addresses);
  }

  /** Why we aren't connecting to a master yet, as far as is known. */
  get pendingReason(): Error | undefined {
    return this.pause.reason ?? this.query?.pendingReason;
  }

  /**
   * Makes the connection pause during each promotion and start over after it, until it is closed for good.
   * @param isFirst false for a connection that opens after another, whose pause it would prolong.
   */
  followFailovers(redis: Redis, isFirst: boolean): void {
    this.listener = new FailoverListener(this.options.name, this.trust, {
      open: (sentinel) => this.openListener(sentinel),
      onPromoting: (isLate) => {
        // Unread replies are dropped too, so their commands are resent: the event loop may have been blocked for a while.
        if ((isFirst || !isLate) && this.pause.start(isLate)) this.stream?.destroy();
      },
      onFailover: () => {
        this.pause.onFailover();
        this.query?.cancel();
        // A socket that is still connecting is writable too.
        if (this.stream?.writable) redis.disconnect(true);
      },
      onDenied: (channels) => this.emit(CHANNELS_DENIED, channelsDeniedError(channels)),
    });
    redis.on('end', () => this.listener?.close());
  }

  override async connect(emit: Emit): Promise<Redis['stream']> {
    this.connecting = true;
    this.emit = emit;
    const master = await this.findMaster();
    this.throwIfClosed();
    const { enableTLSForSentinelMode, tls } = this.options;
    this.stream = enableTLSForSentinelMode && tls ? connectTls({ ...master, ...(tls as object) }) : connectTcp(master);
    this.stream.once('error', (error: Error) => (this.firstError = error));
    const reached = 'encrypted' in this.stream ? 'secureConnect' : 'connect';
    this.stream.once(reached, () => this.trust.onMasterReached());
    // Whatever broke the previous socket may have silently broken the listeners too, so they are replaced.
    if (this.listener?.clients.size) this.stream.once(reached, () => this.listen());
    else this.listen();
    return this.stream;
  }

  /** ioredis drops a server that fails this check without an error. */
  override check({ role }: { role?: string }): boolean {
    const isMaster = !role || role === 'master';
    this.trust.onRoleChecked(isMaster);
    if (role === 'slave') this.emit('error', new Error('a Sentinel names a replica as the master'));
    return isMaster;
  }

  override disconnect(): void {
    super.disconnect();
    this.pause.end();
    this.query?.cancel();
    // Without a socket, ioredis 5 may emit no 'end'.
    if (this.stream?.destroyed) this.listener?.close();
  }

  /** Asks one Sentinel after the other, round after round. */
  private async findMaster(): Promise<SentinelAddress> {
    const failures = new Map<Address, Error>();
    let last: Error | undefined;
    for (let round = 1; ; round++) {
      for (const sentinel of this.trust.nextRound()) {
        const reply = await this.ask(sentinel);
        const master = reply instanceof Error ? undefined : reply;
        if (this.trust.isOutdated(master?.named)) return this.findMaster();
        if (reply instanceof Error) failures.set(sentinel, (last = reply));
        if (!master) continue;
        if (this.pause.ended) return this.pause.ended.then(async () => this.findMaster());
        this.trust.onMasterNamed(sentinel, master.named);
        for (const failure of failures.values()) this.emit(SENTINEL_DOWN, failure);
        return master.address;
      }
      const retryMs = this.options.sentinelRetryStrategy?.(round);
      if (typeof retryMs !== 'number') throw noMasterError(retryMs, last);
      this.emit('error', noMasterError(retryMs, last));
      await time.pause(retryMs);
    }
  }

  private async ask(sentinel: Address): Promise<Master | Error | undefined> {
    this.throwIfClosed();
    this.trust.onQuery();
    this.query = new SentinelQuery(openSentinel(sentinel, this.options, { retryStrategy: null }));
    const reply = await this.query.run(async (client) => this.readMaster(client), this.options.sentinelCommandTimeout);
    this.query = undefined;
    this.throwIfClosed();
    return reply;
  }

  private async readMaster(client: Redis): Promise<Master | undefined> {
    const { name, updateSentinels } = this.options;
    const master = (await client.call('sentinel', 'get-master-addr-by-name', name)) as [string, string] | null;
    if (updateSentinels) this.sentinels.discover(await client.call('sentinel', 'sentinels', name));
    if (!Array.isArray(master)) return undefined;
    return { named: master.join(' '), address: this.sentinels.applyNatMap(...master) };
  }

  private listen(): void {
    const sentinels = this.sentinels.addresses.slice(0, this.options.sentinelMaxConnections);
    if (this.connecting) this.listener?.listenTo(sentinels);
  }

  private openListener(sentinel: Address): Redis {
    const client = openSentinel(sentinel, this.options, listenerOptions(this.options));
    keepAlive(client, this.options.sentinelCommandTimeout);
    return client.on('error', (error) => this.connecting && this.emit(SENTINEL_DOWN, unreachableError(client, error)));
  }

  private throwIfClosed(): void {
    if (!this.connecting) throw new Error('Connection is closed.');
  }
}

/** The connector of a connection, if it is ours. */
export function sentinelConnectorOf(redis: Redis): ManagedSentinelConnector | undefined {
  const { connector } = redis as unknown as { connector: unknown };
  return connector instanceof ManagedSentinelConnector ? connector : undefined;
}
