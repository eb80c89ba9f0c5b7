import type { LockClientOptions } from '../client-options.js';
import type { IdempotentOptions } from '../client/options/idempotent-options.js';
import { CORE } from '../client/core-of.js';
import type { RunOptions } from '../client/options/lock-options.js';
import { LockService } from '../nest/service/lock.service.js';

/** A recorded call. */
export interface RecordedCall {
  /**
   * The `LockService` method that was called. A call of a method with a lock decorator, such as `@Locked`, is recorded
   * as `acquire`. With an idempotency decorator, it's recorded as `idempotent`.
   */
  readonly method: 'run' | 'tryRun' | 'acquire' | 'tryAcquire' | 'idempotent';
  /** The key. Several keys are joined by `, `. */
  readonly key: string;
  readonly keys: readonly string[];
  /** The key without its values: `order:<>:<>`. Several are joined by `, `. */
  readonly template: string;
  /** The options as they were passed, without the client's defaults. */
  readonly options: RunOptions & IdempotentOptions;
}

/**
 * An in-memory LockService that records which locks your code asks for. It isn't a stub: callers exclude each other,
 * leases end, and locks can be lost. It closes with the application that uses it, so create a new one for each test.
 * @example
 * ```ts
 * const lockOptions = { ttl: '30s' } as const; // what the app passes to `forRoot`, besides `connection`
 * const locks = new RecordingLockService(lockOptions);
 * const module = await Test.createTestingModule({ imports: [AppModule] })
 *   .overrideProvider(LockService)
 *   .useValue(locks)
 *   .compile();
 * await module.get(OrderService).buy(7, 9);
 * expect(locks.keys).toEqual(['order:7:9']);
 * ```
 */
export class RecordingLockService extends LockService {
  private readonly recorded: RecordedCall[] = [];

  /**
   * @param options those of your module, without `connection` or `nodes`: it gets none from the module. To make several
   * services exclude each other, pass them the same MemoryLockStore.
   * @throws LockArgumentError for invalid options.
   */
  constructor(options: Omit<LockClientOptions, 'connection'> = {}) {
    super({ store: 'memory', ...options });
    this[CORE].onCall = (method, all, given): void => {
      const keys = all.map(({ text }) => text);
      const template = all.map(({ template: each }) => each).join(', ');
      this.recorded.push({ method, key: keys.join(', '), keys, template, options: { ...given } });
    };
  }

  /** All calls in order, including those that didn't get the lock. Calls with an invalid key aren't recorded. */
  get calls(): readonly RecordedCall[] {
    return [...this.recorded];
  }

  /** The keys of all {@link calls}, in order. */
  get keys(): readonly string[] {
    return this.recorded.flatMap(({ keys }) => keys);
  }

  /** Forgets the recorded calls. Callers that hold or wait for a lock aren't affected. */
  reset(): void {
    this.recorded.length = 0;
  }
}
