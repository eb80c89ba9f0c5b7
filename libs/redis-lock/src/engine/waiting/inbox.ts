import type { ForcedNotice, Grant, GrantInbox, GrantListener, LockStore } from '../../store/lock-store.js';
import { LeanMap } from '../../shared/lean-map.js';
import { runOutsideContext } from '../../shared/async-context.js';
import { time } from '../../shared/time.js';

/** Waits in the store under some member. */
export interface GrantReceiver {
  /** Whether it still waits. Only then does it have to ask for what it may have missed. */
  readonly isWaiting: boolean;
  /** The member has just become the owner of the key. */
  onGrant(token: number): void;
  /** Ask now: earlier messages may not have arrived. */
  sendAttempt(): void;
  /** Ask soon: the key may be free. */
  onWakeUp?(): void;
  /** The lock that the member had just become the owner of was taken away again. */
  onGrantRevoked?(): void;
  /** Somebody has removed the member from the queue. */
  onRemoved?(by: string): void;
}

/** The pause between two receivers that ask because the inbox was reopened or places were lost, in ms. */
const STAGGER_MS = 1;

/** After finding this many grants in a row by asking, without being told, a client doubts its inbox. */
const MAX_MISSED_GRANTS = 2;

/** The only inbox of a client. It delivers each grant to the receiver that waits for it. */
export class Inbox implements GrantListener {
  private readonly inbox: GrantInbox;
  private readonly receivers = new LeanMap<GrantReceiver>();
  private readonly staggerTimers = new Set<NodeJS.Timeout>();
  private openedAt: number | undefined;
  private reopenedAt: number | undefined;
  private missedGrants = 0;

  /**
   * @param onUnexpectedGrant releases a grant that nobody is waiting for any more.
   * @param onForcedRelease ends what a member holds. Returns false if it holds nothing.
   */
  constructor(
    store: LockStore,
    instance: string,
    private readonly onUnexpectedGrant: (grant: Grant) => void,
    private readonly onForcedRelease: (notice: ForcedNotice) => boolean,
  ) {
    this.inbox = store.grants(instance, this);
  }

  /** Whether grants can be delivered. If not, nobody may queue in the store. */
  get isUsable(): boolean {
    return this.inbox.usable;
  }

  /** See {@link GrantInbox.wakes}. */
  get wakes(): boolean {
    return this.inbox.wakes === true;
  }

  /** See {@link GrantInbox.generation}. */
  get generation(): number {
    return this.inbox.generation;
  }

  register(member: string, receiver: GrantReceiver): void {
    this.receivers.set(member, receiver);
  }

  unregister(member: string): void {
    this.receivers.delete(member);
  }

  granted(grant: Grant): void {
    this.missedGrants = 0;
    const receiver = this.receivers.get(grant.member);
    if (receiver) receiver.onGrant(grant.token);
    else this.onUnexpectedGrant(grant);
  }

  freed({ member }: Pick<Grant, 'member'>): void {
    this.receivers.get(member)?.onWakeUp?.();
  }

  forced(notice: ForcedNotice): void {
    if (this.onForcedRelease(notice)) return;
    const receiver = this.receivers.get(notice.member);
    if (notice.wasQueued) receiver?.onRemoved?.(notice.by);
    else receiver?.onGrantRevoked?.();
  }

  opened(): void {
    this.openedAt = time.now();
    this.pollAll();
  }

  refused(): void {
    this.pollAll();
  }

  /** Opens the inbox, unless that has already happened. */
  open(): void {
    if (this.openedAt === undefined) this.inbox.open();
  }

  /** An answer shows that the store sees this inbox. */
  onSeenByStore(): void {
    this.reopenedAt = undefined;
  }

  /**
   * The answer to a command sent at `sent`, in ms of the monotonic clock, shows that the store doesn't see this inbox.
   * Opens it, if necessary again.
   * @returns whether that has already been tried, so that the store really can't see it.
   */
  onNotSeenByStore(sentAt: number): boolean {
    this.open();
    if (this.openedAt === undefined || sentAt < this.openedAt) return false;
    if (this.reopenedAt !== undefined) return sentAt > this.reopenedAt && this.openedAt > this.reopenedAt;
    this.reopenedAt = time.now();
    this.inbox.open();
    return false;
  }

  /** A grant was found by asking. The connection may be dead without anybody having noticed. */
  onGrantFoundByPolling(): void {
    if (++this.missedGrants < MAX_MISSED_GRANTS) return;
    this.missedGrants = 0;
    this.inbox.open();
  }

  private pollAll(): void {
    this.pollStaggered([...this.receivers.values()].filter(({ isWaiting }) => isWaiting));
  }

  /** Makes the receivers ask one after another, so that they don't all do it at once. Then it calls back. */
  pollStaggered(receivers: Iterable<GrantReceiver>, done?: () => void): void {
    const all = [...receivers];
    let next = 0;
    const wake = (): void => {
      all[next++]?.sendAttempt();
      if (next < all.length) sleep();
      else done?.();
    };
    const sleep = (): void => {
      const timer = time.setTimeout(() => {
        this.staggerTimers.delete(timer);
        wake();
      }, STAGGER_MS);
      this.staggerTimers.add(timer);
    };
    runOutsideContext(sleep);
  }

  async close(): Promise<void> {
    for (const timer of this.staggerTimers) time.clearTimeout(timer);
    this.staggerTimers.clear();
    await this.inbox.close();
  }
}
