import { Observable, Subject, type Subscriber } from 'rxjs';
import { time } from '../../shared/time.js';
import type { Warnings } from '../../shared/warnings.js';

/**
 * What Nest passes to a `@GrpcStreamMethod`. It emits each message as it arrives. Since Nest 10.4.9, it withholds the end
 * until the handler has resolved or calls `drainBuffer`, which isn't documented. Then it replays the messages so far.
 */
export type GrpcMessages = Observable<unknown> & { drainBuffer?: () => void };

/** Where a lock stands. An async service can't tell when its handler resolves. */
export type LockPlace = 'handler' | 'interceptor' | 'async service' | 'stream service';

/** How long a subscriber's messages wait for an async method to resolve, in ms. */
export const PATIENCE_MS = 1_000;

/**
 * Keeps the messages of a gRPC call while a method waits for its lock, and passes them on once it has subscribed.
 *
 * They also wait for an async method to resolve or to call `drainBuffer`, because it may reply through a Subject that
 * nobody listens to until then. But it may be awaiting them instead, so it gets them after {@link PATIENCE_MS}.
 */
export class KeptMessages extends Observable<unknown> {
  /** Whether a message was passed on before the method asked for them by resolving or by `drainBuffer`. */
  hasPassedEarly = false;
  private readonly subject = new Subject<unknown>();
  /** `withheld` until the first flush. `live` once nothing is kept any more. */
  private state: 'withheld' | 'flowing' | 'live' = 'withheld';
  private queue: unknown[] = [];
  private end: 'complete' | { readonly error: unknown } | undefined;
  /** What arrived before an async service was called. Its handler may have read that, so it waits for the drain. */
  private earlier: unknown[] = [];
  /** What was passed on before the drain. As in Nest, it's replayed then, but only to subscribers that have had nothing. */
  private readonly replay: unknown[] = [];
  private readonly newcomers = new Set<Subscriber<unknown>>();
  private isDrained = false;
  private isOverdue = false;
  /** The pending locked calls; undefined before the first. One that isn't running is acquiring or releasing. */
  private calls: Set<{ isRunning: boolean }> | undefined;

  constructor(
    readonly messages: GrpcMessages,
    readonly place: LockPlace,
    readonly warnings: Warnings,
  ) {
    super((subscriber) => this.addSubscriber(subscriber));
    messages.subscribe({
      next: (message) => {
        this.queue.push(message);
        if (this.state !== 'withheld') this.flush();
      },
      error: (error: unknown) => this.onEnd({ error }),
      complete: () => this.onEnd('complete'),
    });
    // A handler that doesn't await its service drains first, and the service then gets the replay as it would unlocked.
    if (place === 'async service') process.nextTick(() => this.drainSource());
    else this.drainSource();
  }

  get isObserved(): boolean {
    return this.subject.observed;
  }

  readonly drainBuffer = (): void => {
    this.isDrained = true;
    this.flushSoon();
  };

  /** Counts a locked call, and returns the function that reports its steps. */
  beginCall(): (step: 'running' | 'resolved' | 'ended') => void {
    const call = { isRunning: false };
    (this.calls ??= new Set()).add(call);
    return (step) => {
      call.isRunning = step === 'running';
      if (step === 'ended') this.calls?.delete(call);
      this.flushSoon();
    };
  }

  /** Nest 11 loses a stream that ends before the drain. The replay comes in an immediate, behind newer messages. */
  private drainSource(): void {
    let newer: unknown[] = [];
    time.setImmediate(() => (newer = this.queue.splice(0)));
    this.messages.drainBuffer?.();
    time.setImmediate(() => {
      const older = this.queue.filter((message) => !newer.includes(message));
      [this.earlier, this.queue] = this.place === 'async service' ? [older, newer] : [[], [...older, ...newer]];
    });
  }

  private addSubscriber(subscriber: Subscriber<unknown>): void {
    this.subject.subscribe(subscriber);
    if (this.state === 'live') return;
    this.newcomers.add(subscriber);
    const timer = time.setTimeout(() => {
      this.isOverdue = true;
      this.flushSoon();
    }, PATIENCE_MS);
    subscriber.add(() => time.clearTimeout(timer));
    this.flushSoon();
  }

  private onEnd(end: typeof this.end): void {
    this.end = end;
    if (this.state !== 'withheld') this.flush();
  }

  /** The tick keeps it behind {@link drainSource}. */
  private flushSoon(): void {
    process.nextTick(() => time.setImmediate(() => this.flush()));
  }

  private flush(): void {
    const { subject, end } = this;
    const isResolved = this.state === 'live' || this.calls?.size === 0;
    const isAsked = isResolved || this.isDrained;
    const isFinal = isAsked || !this.messages.drainBuffer;
    const isBlocked = !subject.observed || [...(this.calls ?? [])].some(({ isRunning }) => !isRunning);
    if (this.state !== 'live' && (isBlocked || !(isFinal || this.isOverdue))) return;
    this.state = isResolved ? 'live' : 'flowing';
    if (isFinal) {
      for (const message of this.earlier.splice(0)) subject.next(message);
      for (const message of this.replay.splice(0)) this.newcomers.forEach((each) => each.next(message));
    }
    let passed = 0;
    // A method may subscribe for each message, as with `firstValueFrom`.
    for (; passed < this.queue.length && (isResolved || subject.observed); passed++) {
      this.newcomers.clear();
      this.hasPassedEarly ||= !isAsked;
      if (!isFinal) this.replay.push(this.queue[passed]);
      subject.next(this.queue[passed]);
    }
    this.queue.splice(0, passed);
    if (!end || !(isResolved || subject.observed)) return;
    if (end !== 'complete') subject.error(end.error);
    // Nest may have drained already, and a service may then await the end.
    else if (isFinal || (this.place === 'async service' && this.earlier.length === 0)) subject.complete();
  }
}
