import type { Address } from './sentinel-list.js';

/** Sentinels share their state every 2 s, so an epoch that is still lower after this many reconnects has been reset. */
const MAX_TIMES_BEHIND = 2;

/** What a Sentinel says when a listener connects. */
export interface SentinelState {
  /** Undefined if our user may not ask for it. */
  readonly id: unknown;
  readonly master: string;
  /** Each failover raises it. Another master's address proves nothing: the Sentinel may have come back with old state. */
  readonly epoch: number;
  /** Whether it has promoted a replica, and has yet to announce the switch. */
  readonly isFinishing: boolean;
}

/** What one listener has heard from its Sentinel. */
export interface Heard {
  readonly sentinel: Address;
  /** Whether that Sentinel has named our master. */
  readonly isFirst: boolean;
  state?: SentinelState;
  timesBehind: number;
}

/**
 * Decides which Sentinel is believed, by putting it first. One stays first while its master works, because another may
 * be cut off, and name a replaced master. A master is written as `host port`.
 */
export class SentinelTrust {
  private trustsFirst = true;
  private isSecondTry = false;
  private firstEpoch = Infinity;
  /** The master that was named or announced last. A missed announcement has no address. */
  private latest: string | undefined;
  /** The masters that were announced since the last query began. */
  private readonly announced = new Set<string | undefined>();
  private readonly configured: ReadonlySet<Address>;
  /** The discovered addresses with a new Sentinel. Until it names our master, it may belong to another deployment. */
  private readonly takenOver = new Set<Address>();

  /** @param order the configured Sentinels. It's reordered here, and the caller appends those that it discovers. */
  constructor(private readonly order: Address[]) {
    this.configured = new Set(order);
  }

  /** Returns the order for the next round of queries. */
  nextRound(): Address[] {
    this.putFirst(this.trustsFirst ? 0 : 1, true);
    return [...this.order];
  }

  onQuery(): void {
    this.announced.clear();
  }

  /** Whether the query's outcome may be older than a failover that was announced in the meantime. */
  isOutdated(master: string | undefined): boolean {
    return [...this.announced].some((each) => !master || each !== master);
  }

  /** Whether this is the master that we use, or are about to. */
  isLatest(master: string): boolean {
    return master === this.latest;
  }

  onMasterNamed(by: Address, master: string): void {
    this.latest = master;
    this.putFirst(this.order.indexOf(by), false);
  }

  /** If the connection breaks before the master has reported its role, that master gets one more try. */
  onMasterReached(): void {
    this.trustsFirst = this.isSecondTry = !this.isSecondTry;
  }

  onRoleChecked(isMaster: boolean): void {
    this.trustsFirst = isMaster;
    this.isSecondTry = false;
  }

  /**
   * Returns whether to ask for the master again. `later` means to listen later: a Sentinel with old state announces a
   * switch as it catches up, when others may still name the old master.
   */
  onListening(heard: Heard, state: SentinelState, canListenLater: boolean): boolean | 'later' {
    const { sentinel, state: known = state } = heard;
    if (state.id && known.id && state.id !== known.id && !this.configured.has(sentinel)) this.takenOver.add(sentinel);
    if (state.master === this.latest) this.takenOver.delete(sentinel);
    if (heard.isFirst) this.firstEpoch = state.epoch;
    if (state.epoch < known.epoch && canListenLater && ++heard.timesBehind <= MAX_TIMES_BEHIND) return 'later';
    [heard.state, heard.timesBehind] = [state, 0];
    return state.epoch > known.epoch && this.onFailover(sentinel, undefined, !this.takenOver.has(sentinel));
  }

  /** Returns whether to ask for the master again. A Sentinel that replaces another master than ours may lag behind. */
  onPromoted({ sentinel }: Heard, master: string, replaced: string): boolean {
    return this.onFailover(sentinel, master, replaced === this.latest);
  }

  /** Likewise. A switch from before we listened may have been undone, unless our first Sentinel hasn't heard of it. */
  onSwitched(heard: Heard, master: string, replaced: string): boolean {
    const mayBeUndone = heard.state?.isFinishing && this.firstEpoch >= heard.state.epoch;
    heard.state &&= { ...heard.state, isFinishing: false };
    return this.onFailover(heard.sentinel, master, replaced === this.latest && !mayBeUndone);
  }

  private onFailover(by: Address, master: string | undefined, isBelieved: boolean): boolean {
    const isNews = master !== this.latest;
    this.announced.add((this.latest = master));
    if (isBelieved) this.putFirst(this.order.indexOf(by), true);
    return isNews;
  }

  private putFirst(index: number, isTrusted: boolean): void {
    this.order.push(...this.order.splice(0, index));
    this.trustsFirst = isTrusted;
  }
}
