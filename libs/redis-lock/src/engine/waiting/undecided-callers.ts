import { LinkedList } from '../../shared/linked-list.js';
import type { LockUnavailableError } from '../../shared/lock.errors.js';
import type { HeldReply } from '../../store/lock-store.js';
import { NORMAL_LATENCY_MS } from '../commands/command-timeout.js';
import type { Contender } from './contender.js';
import { requestsOf } from './dedicated-contender.js';
import type { LockRequest } from './request.js';

/** What {@link UndecidedCallers} reads of its key queue. */
interface CountedQueue {
  readonly waiterCount: number;
  /** The queued requests that will get the leases that are being confirmed. */
  enteringRequests(): readonly LockRequest[];
}

/**
 * Applies `maxWaiters` to the callers that want permits. Only the store knows whether there is room, so they neither wait
 * nor are refused until it has replied.
 */
export class UndecidedCallers {
  private readonly requests = new LinkedList<LockRequest>();

  constructor(private readonly queue: CountedQueue) {}

  get isEmpty(): boolean {
    return this.requests.size === 0;
  }

  add(request: LockRequest): void {
    request.undecidedEntry = this.requests.add(request);
  }

  /** There is no room, so the callers that depend on this contender wait, or are too many. */
  onHeld(contender: Contender, reply: HeldReply): void {
    // Telemetry needs the holder's token. With permits, the reply's `token` is the highest number issued, and no
    // holder's. A token is the time of the acquisition in µs, so `heldSince` gives it to within a millisecond.
    const token = (reply.heldSince ?? 0) * 1_000;
    for (const request of requestsOf(contender, () => this.represented())) {
      const waiting = this.queue.waiterCount - this.requests.size;
      if (request.undecidedEntry?.remove() && waiting >= request.settings.maxWaiters) {
        request.outcome?.onCrowdedOut(waiting, reply);
      } else request.markWaiting(reply.holder, token);
    }
  }

  /**
   * While the store is unreachable, no reply tells callers to wait, so they would pile up. This stops those beyond
   * `maxWaiters`, newest first, once they have waited longer than a reconnect takes.
   */
  onUnreachable(contender: Contender, error: LockUnavailableError): void {
    for (const request of requestsOf(contender, () => this.represented().toReversed())) {
      const isSurplus = !request.waitsFor && this.queue.waiterCount > request.settings.maxWaiters;
      if (isSurplus && request.elapsedMs > NORMAL_LATENCY_MS) request.stop(error);
    }
  }

  /** The queued requests that depend on the outcome of an attempt. Those whose lease is being confirmed don't. */
  private represented(): readonly LockRequest[] {
    const entering = this.queue.enteringRequests();
    return [...this.requests].filter((request) => !request.contender && !entering.includes(request));
  }
}
