import { SentinelConnector, type AbstractConnector, type Redis, type SentinelAddress } from 'ioredis';
import type { Notices } from '../../../shared/warnings.js';
import { withTimeout } from '../../../shared/timeout.js';
import { AskedSentinel, type SentinelError } from './asked-sentinel.js';
import { hidePassword } from './hide-password.js';
import { keepAlive } from './keep-alive.js';
import { RefusalProbe } from '../errors/refusal-probe.js';

/** The event of a connection when one Sentinel doesn't serve although another one does. */
export const SENTINEL_AWAY = 'sentinelAway';

type Emit = (event: string, error: Error) => void;

type Address = Partial<SentinelAddress>;

/** The private side of the ioredis connector. */
interface Internals {
  readonly connecting: boolean;
  readonly options: { readonly sentinelCommandTimeout: number };
  connect(emit: Emit): ReturnType<AbstractConnector['connect']>;
  disconnect(): void;
  resolve(address: Address): Promise<unknown>;
  connectToSentinel(address: Address, options?: object): Redis;
}

// A mock of the ioredis module has no connector, and the library must still load.
const Base = (SentinelConnector ?? Object) as unknown as new (options: object) => Internals;

/**
 * Finds the master as ioredis does, and takes care of the clients with which ioredis asks the Sentinels: they end with
 * the connection, whatever they are waiting for; they write nothing to the console; and a caller that gets no answer
 * learns why.
 */
export class AttentiveSentinelConnector extends Base {
  private readonly clients = new Set<Redis>();
  /** The Sentinel that is being asked for the master. */
  private asked: AskedSentinel | undefined;
  /** Why the Sentinels before it didn't name the master. */
  private failures: SentinelError[] = [];
  private probe: RefusalProbe | undefined;
  private emit: Emit = () => undefined;

  /** Why the Sentinel that is being asked hasn't answered yet, as far as can be told. */
  get whyNotYet(): Error | undefined {
    return this.asked?.whyNotYet;
  }

  override async connect(emit: Emit): ReturnType<AbstractConnector['connect']> {
    this.emit = emit;
    this.failures = [];
    return super.connect(emit);
  }

  override disconnect(): void {
    super.disconnect();
    this.probe?.stop();
    for (const client of this.clients) client.disconnect();
  }

  override async resolve(address: Address): Promise<unknown> {
    const asking = super.resolve(address);
    const { asked } = this;
    if (!asked) return asking;
    try {
      // ioredis would wait forever for a Sentinel that hangs, and never ask the next one.
      const master = await withTimeout(asking, this.options.sentinelCommandTimeout, () => asked.giveUp());
      if (master) for (const failure of this.failures.splice(0)) this.emit(SENTINEL_AWAY, failure);
      return master;
    } catch (error) {
      if (!this.connecting) throw error;
      const reason = asked.reason(error as Error) ?? (await this.refusalOf(asked));
      this.failures.push(reason);
      throw reason;
    } finally {
      this.asked = undefined;
    }
  }

  /** @param options set for a client that listens for failovers, undefined for one that asks for the master. */
  override connectToSentinel(address: Address, options?: object): Redis {
    // The time limit of ioredis leaves a timer behind.
    const ours = { commandTimeout: undefined, disableClientInfo: true, disconnectTimeout: 50 };
    const client = super.connectToSentinel(address, { ...options, ...ours });
    client.on('error', hidePassword);
    if (options) keepAlive(client, this.options.sentinelCommandTimeout);
    this.clients.add(client);
    client.once('end', () => this.clients.delete(client));
    const asked = new AskedSentinel(client);
    if (!options) this.asked = asked;
    else client.on('error', (error) => this.connecting && this.emit(SENTINEL_AWAY, asked.unreachable(error)));
    // ioredis tries the next Sentinel, or listens for failovers, even if the connection was closed in the meantime.
    if (!this.connecting) client.disconnect();
    return client;
  }

  /** Finds out why a Sentinel closed the connection. */
  private async refusalOf(asked: AskedSentinel): Promise<SentinelError> {
    this.probe = new RefusalProbe(asked.client);
    const heard = await this.probe.heard;
    return heard ? asked.refuses(heard) : asked.closes();
  }
}

/** Warns of {@link SENTINEL_AWAY} once for each Sentinel, because ioredis tries them again and again. */
export function onceEachSentinel(warnings: Notices): (away: SentinelError) => void {
  const told = new Set<string>();
  return ({ at, message }) => {
    if (told.has(at)) return;
    told.add(at);
    warnings.warn('SENTINEL_UNREACHABLE', `A Sentinel is not responding, so the others are used: ${message}`);
  };
}

/** Whether ioredis has the private members that a client's {@link AttentiveSentinelConnector}, if any, builds on. */
export function fitsSentinelConnector(redis: Redis): boolean {
  const { connector } = redis as unknown as { connector: unknown };
  if (!(connector instanceof AttentiveSentinelConnector)) return true;
  const overridden = ['resolve', 'connectToSentinel'].every((name) => name in Base.prototype);
  return overridden && typeof connector.connecting === 'boolean' && typeof connector.options === 'object';
}

/** See {@link AttentiveSentinelConnector.whyNotYet}. */
export function whyNoMasterYet(redis: Redis): Error | undefined {
  const { connector } = redis as unknown as { connector: unknown };
  return connector instanceof AttentiveSentinelConnector ? connector.whyNotYet : undefined;
}
