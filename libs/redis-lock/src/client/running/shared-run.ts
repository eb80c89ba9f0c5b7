import type { LockScope } from '../../engine/holding/lock-scope.js';
import type { ScopeHandle } from '../../engine/holding/scope-handle.js';
import type { LockSettings } from '../../engine/model/settings.js';
import { LockAbortedError, LockLostError } from '../../shared/lock.errors.js';
import { Cancellation } from '../../shared/on-abort.js';
import type { CoalesceMode } from '../options/coalesce-options.js';

/** The runs in progress, by the scope of their lock. */
const runsByScope = new WeakMap<LockScope, SharedRun>();

/** One run of some work under a lock, and the calls that share its outcome. It's pending until it has the lock. */
export class SharedRun {
  /** In order of arrival. */
  readonly callers = new Set<RunCaller>();
  /** The single attempt that is in flight for the callers that don't queue. */
  attempt: Promise<void> | undefined;
  /** How the work has ended, once only the release is left. */
  private workEnd: 'returned' | 'threw' | undefined;
  /** The result or error of the work, or the loss of its lock. */
  private readonly outcome: Promise<unknown>;
  private settle!: (outcome: Promise<unknown>) => void;
  private lock: ScopeHandle | undefined;

  constructor() {
    this.outcome = new Promise((resolve) => (this.settle = resolve));
  }

  /** Takes a caller out of a pending run. Returns false if it has left already, or if the run has started. */
  remove(caller: RunCaller): boolean {
    return !this.lock && this.callers.delete(caller);
  }

  /** Starts the work of the newest `'next'` caller, or else that of the oldest caller. */
  start(lock: ScopeHandle): void {
    this.lock = lock;
    runsByScope.set(lock.scope, this);
    const callers = [...this.callers];
    const leader = callers.findLast(({ mode }) => mode === 'next') ?? callers[0];
    // Nobody sees this error, and one for each request would cost more than the rest of a call.
    const withdrawal = callers.length > 1 ? new LockAbortedError(lock.key, 'its run has started') : undefined;
    for (const caller of callers) caller.start(caller === leader ? lock : undefined, withdrawal);
  }

  /** Runs the work, and notes how it ends. */
  async track<T>(work: () => T | PromiseLike<T>): Promise<T> {
    try {
      const result = await work();
      this.workEnd = 'returned';
      return result;
    } finally {
      this.workEnd ??= 'threw';
    }
  }

  /** The outcome as one caller gets it: each has its own `onLost`. */
  async outcomeFor<T>({ onLost }: LockSettings): Promise<T> {
    try {
      return (await this.outcome) as T;
    } catch (error) {
      if (onLost !== 'warn' || this.workEnd !== 'returned' || !(error instanceof LockLostError)) throw error;
      if (this.lock?.misuse) throw this.lock.misuse;
      return error.result as T;
    }
  }

  /** Passes the outcome of the work on to the callers. */
  endWith(outcome: Promise<unknown>): void {
    const end = (): void => {
      // Anything that the work left running keeps its scope alive, and must not keep the result alive too.
      if (this.lock) runsByScope.delete(this.lock.scope);
      this.settle(outcome);
      for (const caller of this.callers) caller.onRunEnded?.();
    };
    outcome.then(end, end);
  }

  /**
   * Calls back if the lock is lost before the work has ended, which it may never do. A later loss is part of the
   * outcome. Returns a function that cancels this.
   */
  onLost(listener: (error: Error) => void): (() => void) | undefined {
    return this.lock?.onLost((error) => this.workEnd ?? listener(error));
  }

  /** Whether a new call may join this run, which has started. */
  canAdmit(caller: RunCaller): boolean {
    // Work that has released its lock early has left its scope, so its own calls couldn't be distinguished from other
    // calls.
    const isLocked = !this.lock?.lost && (this.lock?.scope.running === true || this.workEnd !== undefined);
    return caller.mode === 'running' && isLocked && !this.waitsFor(caller);
  }

  /**
   * Whether the call comes from the work of this run, or from that of a run which this one waits for. A joined call has
   * no deadline, so the two would wait for each other forever.
   */
  private waitsFor({ outerScopes }: RunCaller): boolean {
    return outerScopes.some((scope) => {
      const run = runsByScope.get(scope);
      return run === this || [...(run?.callers ?? [])].some((caller) => this.waitsFor(caller));
    });
  }
}

/** A call that wants the outcome of a shared run. */
export class RunCaller {
  /** Resolves when its pending run starts: to the lock if this caller's work is the one that runs. */
  readonly started: Promise<ScopeHandle | undefined>;
  /** Set for a follower. Unlike a handler of the run's promise, it isn't kept once its caller has left. */
  onRunEnded: (() => void) | undefined;
  private resolve!: (lock: ScopeHandle | undefined) => void;
  private reject!: (error: unknown) => void;
  /** Aborts once this caller no longer needs its own lock request. */
  readonly withdrawn = new Cancellation();

  /** @param outerScopes the locks that the call was made inside of. */
  constructor(
    readonly mode: CoalesceMode,
    readonly outerScopes: readonly LockScope[],
  ) {
    this.started = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  start(lock: ScopeHandle | undefined, withdrawal: LockAbortedError | undefined): void {
    this.withdrawn.error = withdrawal;
    this.withdrawn.abort('its run has started');
    this.resolve(lock);
  }

  refuse(error: unknown): void {
    this.withdrawn.abort('its caller has left');
    this.reject(error);
  }
}
