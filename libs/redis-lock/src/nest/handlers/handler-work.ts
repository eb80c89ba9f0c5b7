import { AsyncLocalStorage } from 'node:async_hooks';
import { copyIdentity, type Method } from '../locked/decorated-method.js';
import { LockAbortedError } from '../../shared/lock.errors.js';
import type { LockHandle } from '../../engine/model/lock-handle.js';

const currentWork = new AsyncLocalStorage<HandlerWork>();

/**
 * Tracks a handler that runs under a lock, so that the lock outlasts it. An outer interceptor may stop waiting for the
 * response, for example after a timeout. The handler's promise keeps running even then, and Nest still calls a handler
 * whose pipes haven't finished.
 */
export class HandlerWork {
  /** The tracker of another lock around the same handler. */
  private readonly outer = currentWork.getStore();
  private isCalled = false;
  /**
   * How many promises of the handler haven't settled. There are several if an interceptor calls it again, or if it
   * calls other locked handlers.
   */
  private running = 0;
  private abortError: LockAbortedError | undefined;
  private onEnd: (() => unknown) | undefined;

  run<T>(next: () => T): T {
    return currentWork.run(this, next);
  }

  /**
   * Called when the caller has stopped waiting for the response. Releases the lock once the handler has finished. If
   * the handler hasn't been called yet, it won't be.
   */
  abandon(lock: LockHandle): void {
    this.abortError = new LockAbortedError(
      lock.key,
      new Error("The caller is no longer waiting for the handler's result."),
    );
    this.onEnd = () => lock.release();
    if (this.running === 0) this.onEnd();
  }

  /** Calls the handler, or a method with the same decorator that the handler calls. */
  call(handler: () => unknown): unknown {
    if (this.abortError && !this.isCalled) throw this.abortError;
    const result = handler();
    this.track(result instanceof Promise ? result : Promise.resolve());
    return result;
  }

  private track(work: Promise<unknown>): void {
    this.isCalled = true;
    this.running++;
    const end = (): unknown => --this.running === 0 && this.onEnd?.();
    work.then(end, end);
    this.outer?.track(work);
  }
}

/** Wraps a handler so that the surrounding `HandlerWork` learns when it has finished. */
export function trackHandler(descriptor: PropertyDescriptor): void {
  const original = descriptor.value as Method;
  descriptor.value = copyIdentity(function (this: object, ...args: never[]): unknown {
    const call = (): unknown => original.apply(this, args);
    const work = currentWork.getStore();
    return work ? work.call(call) : call();
  }, original);
}
