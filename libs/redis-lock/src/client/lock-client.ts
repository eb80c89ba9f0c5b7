import { parseHandOffText } from '../engine/holding/joining.js';
import type { LockHandle } from '../engine/common/lock-handle.js';
import { FencedError, LockArgumentError, LockShutdownError } from '../shared/lock.errors.js';
import { tokenOf, type Fence } from '../shared/fence.js';
import { LockKey } from './key/lock-key.js';
import { StoredResults } from './kinds/stored-results.js';
import type { Election, ElectionOptions } from './kinds/election.js';
import { Elections, resolveElectionSettings } from './kinds/elections.js';
import { guardTask, type GuardOptions } from './tasks/guarded-task.js';
import { runIdempotent } from './kinds/idempotent.js';
import { ReadWriteLock } from './kinds/read-write-lock.js';
import { Semaphore } from './kinds/semaphore.js';
import { LockInspector } from './inspecting/lock-inspector.js';
import type { LockClientParts, LockedWork } from './running/lock-runner.js';
import { resolveFenceOptions, type FenceOptions } from './options/fence-options.js';
import { splitIdempotentOptions, type IdempotentOptions } from './options/idempotent-options.js';
import { resolveJoinSettings, type JoinOptions } from './options/join-options.js';
import { runOutsideContext } from '../shared/async-context.js';
import type { TryRunResult } from './running/try-run.js';
import { TASK_PREFIX } from './tasks/scheduled-task.js';

/**
 * Acquires locks, renews their leases and releases them. Create one with `createLockClient`; in Nest, inject
 * `LockService`.
 */
export class LockClient extends LockInspector implements AsyncDisposable {
  private readonly results: StoredResults;
  /** @internal */
  protected readonly elections = new Elections();
  private draining: Promise<void> | undefined;

  /** @internal */
  constructor(parts: LockClientParts) {
    super(parts);
    this.results = new StoredResults(parts, this.engine);
  }

  /**
   * Runs the work once per key, under a lock, and stores its result. Later calls with the same key, on any node, return
   * the stored result without running the work. Calls that arrive while it runs wait for its result.
   *
   * If the work throws or loses its lock, nothing is stored, and the next call runs the work again. The result is
   * stored *after* the work, so a crash in between makes the work run twice. Let the resource reject the second
   * attempt, with a unique index or the provider's idempotency key.
   * @returns the result of the work. Later calls get what's left of it after a trip through JSON.
   * @throws whatever `run` throws. LockAnswerNotKeptError if JSON can't represent the result, and for later calls if
   * the result wasn't stored. LockArgumentError if the store can't keep results, as with `nodes`.
   */
  async idempotent<T>(key: string | LockKey, work: LockedWork<T>, options?: IdempotentOptions): Promise<T> {
    const { lockOptions, ...settings } = splitIdempotentOptions(key, options);
    const name = LockKey.of(key);
    const wanted = this.prepare(name, lockOptions, this.parts.settings.lock, work);
    this.results.refuseLacking(name);
    return runIdempotent(this.results, name, settings, {
      isClosing: this.closing !== undefined,
      acquire: async () => this.engine.acquire(name, { ...wanted.settings, internal: true }),
      complete: async (lock, body) => this.complete(lock, body, wanted.settings.onLost),
      work,
    });
  }

  /**
   * Makes this client a candidate in an election. Among all candidates for a key, on all nodes, one becomes the leader.
   * It keeps running for election until you stop the returned election, or until the client shuts down.
   * @throws LockArgumentError for an invalid key or option, LockShutdownError.
   */
  elect(key: string | LockKey, options: ElectionOptions): Election {
    const name = LockKey.of(key);
    const { backoff, lock: defaults } = this.parts.settings;
    const settings = resolveElectionSettings(options, defaults, name.text);
    this.check(settings, options.ttl, name.text);
    if (this.engine.isShuttingDown) throw new LockShutdownError(name.text);
    return this.elections.start({
      key: name.text,
      callbacks: options,
      acquire: async (signal) => this.engine.acquire(name, { ...settings, signal, internal: true }),
      backoff,
      warnings: this.warnings,
    });
  }

  /**
   * Wraps a scheduled task so that one node runs each tick and the others skip it. It does what `@CronLocked` does, for
   * jobs you create at runtime. Pass the returned function to a `CronJob` as `onTick`, so that it knows the job's
   * schedule, or to `setInterval` with the option `every`.
   * @param name the name of the task. Its key is `scheduler:<name>`.
   * @returns a function that returns the work's result, or undefined if this node skipped the run.
   * @throws LockArgumentError for an invalid name or option. The returned function rethrows the work's error unchanged,
   * and throws LockLostError if the work returned but its lock was lost.
   * @example
   * ```ts
   * const onTick = locks.guard('report', async () => report());
   * registry.addCronJob('report', CronJob.from({ cronTime: '0 2 * * *', onTick, start: true }));
   * registry.addInterval('poll', setInterval(locks.guard('poll', poll, { every: '10s' }), 10_000));
   * ```
   */
  guard<Args extends unknown[], Result>(
    name: string,
    work: (...args: Args) => Result | PromiseLike<Result>,
    options: GuardOptions = {},
  ): (...args: Args) => Promise<Result | undefined> {
    return guardTask(this, name, work, options);
  }

  /**
   * Runs a scheduled task now, on this node, unless it's running anywhere. The run belongs to no tick and isn't retried.
   * @param name the name that was passed to `@CronLocked` or {@link guard}.
   * @returns the task's result, or the reason why it didn't run.
   * @throws the same errors as `tryRun`. LockArgumentError if this client has no such task.
   */
  async runTask(name: string): Promise<TryRunResult<unknown>> {
    const key = TASK_PREFIX + LockKey.of(name).text;
    const task = this.tasks.find(key);
    if (task) return task.runNow();
    throw new LockArgumentError(
      `runTask: there is no task named "${name}". Use the name given to @CronLocked or guard, once the application has started.`,
      key,
    );
  }

  /**
   * Joins a lock that another process handed over with {@link LockHandle.serialize}. You get a lease of your own, which
   * is renewed like any other. The key is free once everyone who holds the lock has released it. Both clients need the
   * same `prefix`.
   * @param text what `serialize()` returned.
   * @param options your lease: `ttl`, `renew` and `maxHold`.
   * @throws LockLostError if the lock has ended in the meantime. LockUnavailableError, LockShutdownError.
   * LockArgumentError for an invalid text, and if the store doesn't support joining.
   */
  async join(text: string, options?: JoinOptions): Promise<LockHandle> {
    const handed = parseHandOffText(text);
    const name = LockKey.of(handed.key.text).text;
    if (!this.parts.store.join) {
      throw new LockArgumentError(
        `Lock "${name}": this store does not support joining locks (Redlock "nodes" never do).`,
        name,
      );
    }
    const settings = resolveJoinSettings(options, this.parts.settings.lock, name);
    this.check(settings, options?.ttl, name);
    return this.engine.join(handed, settings);
  }

  /**
   * Throws if a larger fencing token has already been seen for this key. Call it where you receive writes that others
   * send under their locks. All clients with the same Redis and `prefix` share the highest token.
   * @param options `keep`: how long to remember the token, 14 days by default.
   * @throws FencedError for a token that is behind. LockUnavailableError, LockShutdownError, LockArgumentError.
   */
  async fence(key: string | LockKey, token: Fence, options: FenceOptions = {}): Promise<void> {
    const { text } = LockKey.of(key);
    const { keepMs } = resolveFenceOptions(options, text);
    const own = tokenOf(token, text);
    const { store } = this.parts;
    if (!store.raiseFence) {
      throw new LockArgumentError(
        `Lock "${text}": this store cannot record fencing tokens (Redlock "nodes" never can).`,
        text,
      );
    }
    const highest = await this.ask(text, async () => store.raiseFence?.({ key: text, token: own, keepMs }));
    if (highest !== undefined && highest > own) throw new FencedError(text, own, highest);
  }

  /**
   * Returns a semaphore, which limits how many callers run at the same time across all nodes.
   * @param options `permits`: how many, from 1 to 1,000,000.
   * @throws LockArgumentError for an invalid key or number. With `nodes`, acquiring a permit throws it.
   */
  semaphore(key: string | LockKey, options: { readonly permits: number }): Semaphore {
    return new Semaphore(this, LockKey.of(key), options?.permits);
  }

  /**
   * Returns a read/write lock: readers share it, a writer has it alone.
   * @throws LockArgumentError for an invalid key.
   */
  readWrite(key: string | LockKey): ReadWriteLock {
    return new ReadWriteLock(this, LockKey.of(key));
  }

  /**
   * Calls the work outside all locks that the caller is inside of, so that it waits for them instead of re-entering
   * them. Use it for what you don't await: events, timers, background work. If you await work that needs your own
   * lock, it times out.
   * @returns what the work returns.
   * @throws LockArgumentError if the work isn't a function.
   * @example
   * ```ts
   * locks.detached(() => events.emit('deposit', id));
   * ```
   */
  detached<T>(work: () => T): T {
    if (typeof work !== 'function') {
      throw new LockArgumentError('detached: pass a function, as in locks.detached(() => work()).', 'detached');
    }
    return runOutsideContext(work);
  }

  /**
   * Stops granting locks, except inside a lock that's still held, and rejects waiting callers. Resolves once all locks
   * are released, after `shutdown.drain` at most. Locks that are still held by then are released and count as lost.
   * Elections end, and leaders are told.
   */
  async drain(): Promise<void> {
    this.draining ??= this.engine.shutdown.drain();
    this.elections.end();
    return this.draining;
  }

  /** Calls {@link drain}, then closes the connections that the client opened. Calling it again has no effect. */
  async close(): Promise<void> {
    this.closing ??= this.drain().then(async () => {
      await this.engine.close();
      if (this.parts.ownsStore) await this.parts.store.close();
    });
    return this.closing;
  }

  /** Calls {@link close} at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
