import { NativePromise } from '../../shared/native-promise.js';
import { isThenable } from '../../shared/type-guards.js';

/**
 * A nested call may re-enter a lock only if its async stack trace shows that the holder awaits it. Knex cuts that trace
 * at a transaction's callback. This class links the callback's promise to the caller's, so that V8 continues the trace
 * in the code that awaits `transaction()`. The trace skips the ORM's method, so our wrapper costs an error none of its
 * ten frames.
 */
export class TraceLink {
  private resolve!: (value: unknown) => void;
  private reject!: (error: unknown) => void;
  private readonly caller = new NativePromise((resolve, reject) => {
    this.resolve = resolve;
    this.reject = reject;
  });

  /** Returns what the method gets in place of the callback's result. */
  from(result: unknown): unknown {
    if (!isThenable(result)) return result;
    return new NativePromise((pass, fail) => {
      // To build a trace, V8 follows a promise's only handler to the promise that it would resolve. So the chain ends
      // in the caller's promise. But it must stall before that, because only the ORM's method may settle it, after the
      // commit.
      const never = new NativePromise(() => undefined);
      const handOn = (settle: typeof fail) => (outcome: unknown) => (settle(outcome), never);
      void NativePromise.resolve(result).then(handOn(pass), handOn(fail)).then(this.resolve);
    });
  }

  /** Returns what the caller gets in place of the method's result, whose `then` this is. */
  to(then: PromiseLike<unknown>['then']): Promise<unknown> {
    void then(this.resolve, this.reject);
    return this.caller;
  }
}
