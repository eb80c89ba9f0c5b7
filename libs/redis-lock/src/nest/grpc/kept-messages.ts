import { Observable, Subject, type Subscriber } from 'rxjs';
import { IS_NEST_11 } from '../../compat/nest-version.js';
import { time } from '../../shared/time.js';
import type { Warnings } from '../../shared/warnings.js';
import { MessageQueue, type GrpcMessages } from './message-queue.js';

/** Where a lock stands. An async service can't see when its handler resolves. */
type LockPlace = 'handler' | 'interceptor' | 'async service' | 'stream service';

/** How long messages wait for an async method to resolve, in ms. */
const PATIENCE_MS = 1_000;

/** A stream counts as unread, and is dropped, if it has no subscriber this long after its method, with so many messages. */
const UNREAD = { afterMs: 2 * PATIENCE_MS, messages: 100 };

/** How many messages a service keeps for later subscribers. Its handler may have resolved, and the stream be endless. */
const MAX_SERVICE_REPLAY = 10;

const byStream = new WeakMap<object, KeptMessages>();

/**
 * Keeps the messages of a gRPC call while a method waits for its lock, and passes them on once it has subscribed.
 *
 * They also wait for an async method to resolve or to call `drainBuffer`, because it may reply through a Subject that
 * nobody listens to until then. But it may be awaiting them instead, so it gets them after {@link PATIENCE_MS}.
 */
export class KeptMessages {
  /** What the method gets. It's a plain Observable, because pipes and loggers walk through a handler's arguments. */
  readonly stream = new Observable((subscriber) => this.addSubscriber(subscriber));
  private readonly subject = new Subject<unknown>();
  private readonly queue: MessageQueue;
  /** Whether Nest keeps its buffer, which the handler of an async service may need too. */
  private leavesBuffer: boolean;
  /** `withheld` until the next flush. `live` once nothing is kept any more. */
  private state: 'withheld' | 'flowing' | 'live' = 'withheld';
  private isDrained = false;
  private isOverdue = false;
  private hasPassedEarly = false;
  /** Whether a service has missed nothing while it waited. It then gets what Nest emits, as it would without a lock. */
  private isInStep = false;
  private passedCount = 0;
  private maxUnread = Infinity;
  private flushTurn = 0;
  /** What was passed on before the drain. As in Nest, it's replayed then, but only as far as a subscriber has missed it. */
  private readonly replay: unknown[] = [];
  private readonly missed = new Map<Subscriber<unknown>, number>();
  /** The pending locked calls. */
  private readonly calls = new Set<{ isRunning: boolean }>();
  /** Set from the end of an async service until its handler is taken to have resolved. */
  private handlerTimer: NodeJS.Timeout | undefined;

  constructor(
    source: GrpcMessages,
    readonly place: LockPlace,
    readonly warnings: Warnings,
  ) {
    this.leavesBuffer = place === 'async service';
    const drainBuffer = (): void => {
      if (this.leavesBuffer) source.drainBuffer?.();
      this.drain();
    };
    byStream.set(Object.defineProperty(this.stream, 'drainBuffer', { value: drainBuffer }), this);
    this.queue = new MessageQueue(source, (hasDrained) => this.onArrival(hasDrained));
    if (!this.leavesBuffer) this.queue.drain();
  }

  static of(stream: object): KeptMessages | undefined {
    return byStream.get(stream);
  }

  get isObserved(): boolean {
    return this.subject.observed;
  }

  /** Whether messages were passed on before the drain, and no subscriber will get them again. */
  get mayHaveLostReplies(): boolean {
    return this.hasPassedEarly && ![...this.missed.values()].some(Boolean);
  }

  /** Counts a locked call, and returns the function that reports its steps. */
  beginCall(): (step: 'running' | 'releasing' | 'returned' | 'failed') => void {
    const call = { isRunning: false };
    const isOutermost = this.calls.add(call).size === 1;
    return (step) => {
      this.flushSoon();
      call.isRunning = step === 'running';
      if (call.isRunning && isOutermost) this.isInStep = this.leavesBuffer && this.queue.messages.length === 0;
      if (step === 'running' || step === 'releasing') return;
      this.calls.delete(call);
      if (isOutermost && this.place === 'async service') this.awaitHandler();
      else if (isOutermost && step === 'returned') this.drain();
      // Elsewhere, a stream may still be waiting for its lock.
      if (isOutermost && (this.place === 'async service' || this.place === 'interceptor'))
        time.setTimeout(() => (this.maxUnread = UNREAD.messages), UNREAD.afterMs).unref();
    };
  }

  /** Without Nest's buffer, this is the only sign that a service's handler has resolved. */
  onRepliesSubscribed(): void {
    if (this.handlerTimer && !this.leavesBuffer) this.drain();
  }

  /** Whether a call is acquiring or releasing its lock. */
  private get isLocking(): boolean {
    return [...this.calls].some(({ isRunning }) => !isRunning);
  }

  private onArrival(hasDrained: boolean): void {
    if (!this.isObserved) {
      // A running service would miss this message without a lock too, until Nest replays it.
      if (this.isInStep && !hasDrained && !this.isDrained && this.calls.size > 0 && !this.isLocking)
        this.queue.seen?.delete(this.queue.messages.pop() as object);
      if (this.isDrained && this.calls.size === 0 && this.queue.messages.length > this.maxUnread) this.state = 'live';
    }
    if (this.leavesBuffer && hasDrained && this.state !== 'live') this.drain();
    else if (this.leavesBuffer && IS_NEST_11 && !this.isDrained && this.isLocking) {
      // Nest 11 loses a stream that ends before the drain. The handler may have read the earlier messages itself.
      this.leavesBuffer = false;
      this.queue.drain(true);
    } else if (this.state !== 'withheld') this.flush();
  }

  private awaitHandler(): void {
    // Nest's buffer may be spent, and the handler may still want to read the messages.
    if (!this.leavesBuffer || this.state === 'flowing')
      this.queue.source.subscribe = this.stream.subscribe.bind(this.stream);
    if (this.isDrained || (this.leavesBuffer && this.queue.messages.length === 0)) return this.drain();
    const giveUp = (): void => {
      this.hasPassedEarly ||= !this.leavesBuffer && this.isObserved && this.queue.messages.length > 0;
      this.drain();
    };
    this.handlerTimer ??= time.setTimeout(giveUp, PATIENCE_MS).unref();
  }

  private drain(): void {
    time.clearTimeout(this.handlerTimer);
    this.handlerTimer = undefined;
    this.isDrained = true;
    if (this.state === 'flowing') this.state = 'withheld';
    this.flushSoon();
  }

  private addSubscriber(subscriber: Subscriber<unknown>): void {
    this.subject.subscribe(subscriber);
    if (this.state === 'live') return;
    this.missed.set(subscriber, this.passedCount);
    const timer = time.setTimeout(() => {
      this.isOverdue = true;
      this.flushSoon();
    }, PATIENCE_MS);
    subscriber.add(() => {
      time.clearTimeout(timer);
      this.missed.delete(subscriber);
    });
    this.flushSoon();
  }

  /** The tick keeps it behind Nest's replay, so it also replaces a flush that would come sooner. */
  private flushSoon(): void {
    const turn = ++this.flushTurn;
    process.nextTick(() => time.setImmediate(() => turn === this.flushTurn && this.flush()));
  }

  private flush(): void {
    const { subject, queue, calls } = this;
    const isFinal = this.isDrained || (!queue.source.drainBuffer && calls.size > 0);
    if (this.state !== 'live') {
      const isBlocked = !subject.observed || this.handlerTimer || this.isLocking;
      if (isBlocked || !(isFinal || this.isOverdue || this.isInStep)) return;
      this.state = this.isDrained && calls.size === 0 ? 'live' : 'flowing';
    }
    // A handler that is still running may depend on Nest's replay, as it would without a lock.
    if (this.state === 'live') queue.seen = undefined;
    if (isFinal) this.passMissed();
    // A method may subscribe for each message, as with `firstValueFrom`.
    const canPass = (): boolean => this.state === 'live' || subject.observed;
    let passed = 0;
    while (passed < queue.messages.length && canPass()) {
      const message = queue.messages[passed++];
      if (!this.isDrained) this.noteEarly(message);
      subject.next(message);
    }
    queue.messages.splice(0, passed);
    if (!queue.end || !canPass()) return;
    if (queue.end !== 'complete') subject.error(queue.end.error);
    // A service's handler may have resolved unseen, and the service may then await the end.
    else if (isFinal || (this.place === 'async service' && queue.earlier.length === 0)) subject.complete();
  }

  private noteEarly(message: unknown): void {
    if (this.isInStep) return void this.queue.seen?.delete(message as object);
    this.hasPassedEarly = true;
    if (!this.queue.source.drainBuffer) return;
    this.passedCount++;
    // If Nest repeated nothing, its buffer was already spent, so no replay is owed.
    const tookBuffer = !this.leavesBuffer && this.queue.repeats.length > 0;
    if (this.place !== 'async service' || (tookBuffer && this.passedCount <= MAX_SERVICE_REPLAY))
      this.replay.push(message);
  }

  private passMissed(): void {
    for (const message of this.queue.earlier.splice(0)) this.subject.next(message);
    const replay = (this.leavesBuffer ? this.queue.repeats : this.replay).splice(0);
    for (const [subscriber, count] of this.missed)
      for (const message of replay.slice(0, count)) subscriber.next(message);
  }
}
