import type { LinkedList } from '../../shared/linked-list.js';
import type { Contender, ContenderDeps } from './contender.js';
import type { DedicatedContender } from './dedicated-contender.js';
import { PollTimer, type PollTimerOwner } from './poll-timer.js';
import type { LockRequest } from './request.js';

/** Decides which contenders of a key queue poll the store. A key that is free never needs one. */
export class Polling implements PollTimerOwner {
  readonly timer: PollTimer;
  /**
   * Set while contenders poll, one after another. `left` has those that haven't yet. Unless `mustFinish` is set, a
   * reply can end the round early; see {@link onPlaceKept}.
   */
  private round: { readonly left: Set<Contender>; readonly mustFinish: boolean } | undefined;

  constructor(
    private readonly deps: ContenderDeps,
    private readonly requests: LinkedList<LockRequest>,
    private readonly contenders: LinkedList<Contender>,
    private readonly dedicated: LinkedList<DedicatedContender>,
  ) {
    this.timer = new PollTimer(this, deps.settings.commandTimeoutMs);
  }

  get canReceiveGrants(): boolean {
    return this.deps.inbox.isUsable;
  }

  /**
   * Polls with the oldest waiting contender of each list. That is enough: if the store has dropped any, it has dropped
   * that one.
   */
  poll(): void {
    this.contenders.find(({ isWaiting }) => isWaiting)?.sendAttempt();
    this.dedicated.find(({ isWaiting }) => isWaiting)?.sendAttempt();
  }

  *waitingRequests(): Iterable<LockRequest> {
    yield* this.requests;
    for (const { request } of this.dedicated) yield request;
  }

  onRejoined(contender: Contender, isCertain: boolean): void {
    if (this.dedicated.size > 0 || this.contenders.size > 1) this.pollAll(contender, isCertain);
  }

  /**
   * A poll that finds the lock free suggests that the store has lost its queue, and starts a round of polls. But the
   * end of a cooldown looks the same. This contender still has its place, so the rest of its list needn't poll.
   */
  onPlaceKept(contender: Contender): void {
    const round = this.round;
    if (!round || round.mustFinish) return;
    const list = this.contenders.find((other) => other === contender) ? this.contenders : this.dedicated;
    for (const other of list) round.left.delete(other);
  }

  /** Makes all contenders poll, one after another, except for one that has just received a reply. */
  pollAll(except?: Contender, mustFinish = true): void {
    const running = this.round;
    if (running && (running.mustFinish || !mustFinish)) return;
    const left = running?.left ?? new Set<Contender>();
    for (const other of [...this.contenders, ...this.dedicated]) if (other !== except) left.add(other);
    this.round = { left, mustFinish };
    if (!running) this.deps.inbox.pollStaggered(left, () => (this.round = undefined));
  }
}
