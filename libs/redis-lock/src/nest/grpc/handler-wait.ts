import type { Observable, Observer } from 'rxjs';
import { time } from '../../shared/time.js';

/** How long messages wait for an async method to resolve, in ms. */
export const PATIENCE_MS = 1_000;

/** The length of an extended wait, in rounds of {@link PATIENCE_MS}. */
const EXTENDED_ROUNDS = 5;

const listenersOf = new WeakMap<object, Set<() => void>>();

/** The wait for a gRPC handler to resolve, after its async service has ended. The service can't see that happen. */
export class HandlerWait {
  /** Whether the wait goes on after the current round. */
  isExtended = false;
  private readonly timer: NodeJS.Timeout;
  private unwatch: (() => void) | undefined;

  constructor(onTimeout: () => void) {
    let rounds = 0;
    const endRound = (): unknown =>
      this.isExtended && ++rounds < EXTENDED_ROUNDS ? this.timer.refresh() : onTimeout();
    this.timer = time.setTimeout(endRound, PATIENCE_MS).unref();
  }

  /**
   * Reports the next subscription to the service's replies. It patches the stream instead of wrapping it, because the
   * caller may compare it or use it as a Subject. If several calls share a stream, a subscription counts for the oldest.
   */
  watch(replies: Observable<unknown>, onSubscribe: () => void): void {
    const listeners = listenersOf.get(replies) ?? new Set();
    if (!listenersOf.has(replies)) reportSubscriptions(replies, listeners);
    listenersOf.set(replies, listeners.add(onSubscribe));
    this.unwatch = () => listeners.delete(onSubscribe);
  }

  cancel(): void {
    this.unwatch?.();
    time.clearTimeout(this.timer);
  }
}

function reportSubscriptions(stream: Observable<unknown>, listeners: Set<() => void>): void {
  const subscribe = stream.subscribe.bind(stream);
  const value = (...args: [Observer<unknown>]): unknown => {
    const [oldest] = listeners;
    if (oldest && listeners.delete(oldest)) oldest();
    return subscribe(...args);
  };
  Reflect.defineProperty(stream, 'subscribe', { value, configurable: true, writable: true });
}
