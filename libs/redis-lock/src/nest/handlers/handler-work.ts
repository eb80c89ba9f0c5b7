import { AsyncLocalStorage } from 'node:async_hooks';
import { passFor, type Method } from '../locked/decorated-method.js';
import { LockAbortedError } from '../../shared/lock.errors.js';
import type { LockHandle } from '../../engine/model/lock-handle.js';

const works = new AsyncLocalStorage<HandlerWork>();

/**
 * What a handler does under its lock. Whoever waits for the response may give up, as an interceptor with a timeout
 * does. The handler's promise goes on all the same, and Nest still calls a handler whose pipes haven't finished.
 */
export class HandlerWork {
  /** The work of another lock around the same handler. */
  private readonly outer = works.getStore();
  private isCalled = false;
  /**
   * How many promises of the handler haven't settled. There are several if an interceptor calls it again, or if it
   * calls other locked handlers.
   */
  private running = 0;
  private left: LockAbortedError | undefined;
  private whenEnded: (() => unknown) | undefined;

  run<T>(next: () => T): T {
    return works.run(this, next);
  }

  /**
   * Nobody is waiting for the response any more. The lock ends with the handler. If the handler hasn't been called yet,
   * it won't be.
   */
  leave(lock: LockHandle): void {
    this.left = new LockAbortedError(lock.key, new Error("The caller is no longer waiting for the handler's result."));
    this.whenEnded = () => lock.release();
    if (this.running === 0) this.whenEnded();
  }

  /** Calls the handler, or a method with the same decorator that the handler calls. */
  call(handler: () => unknown): unknown {
    if (this.left && !this.isCalled) throw this.left;
    const result = handler();
    this.follow(result instanceof Promise ? result : Promise.resolve());
    return result;
  }

  private follow(work: Promise<unknown>): void {
    this.isCalled = true;
    this.running++;
    const end = (): unknown => --this.running === 0 && this.whenEnded?.();
    work.then(end, end);
    this.outer?.follow(work);
  }
}

/** Tells the work around a handler when the handler has finished. */
export function followHandler(descriptor: PropertyDescriptor): void {
  const original = descriptor.value as Method;
  descriptor.value = passFor(function (this: object, ...args: never[]): unknown {
    const call = (): unknown => original.apply(this, args);
    const work = works.getStore();
    return work ? work.call(call) : call();
  }, original);
}
