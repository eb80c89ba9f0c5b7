import { NativePromise } from '../../shared/native-promise.js';
import { isThenable } from '../../shared/type-guards.js';

/**
 * Leads the async stack trace of a callback straight to the caller of the method that runs it. The trace then shows who
 * awaits a nested call even with Knex, which would end it. And our one frame takes the place of the method's, so an
 * error's ten frames still reach as far.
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
      // V8 follows a promise's only handler to the promise that it would resolve. This one never does.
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
