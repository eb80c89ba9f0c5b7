import type { Type } from '@nestjs/common';
import type { Warnings } from '../../shared/warnings.js';
import type { DecoratedMethod } from '../locked/decorated-method.js';
import { findDirectCaller } from '../locked/direct-callers.js';
import { overridesOf } from '../locked/method-lock-registry.js';
import type { LockService } from '../service/lock.service.js';
import { isHandler } from '../http/handler-kinds.js';
import { servesTsRestContract } from './ts-rest.js';
import { findCore } from '../../client/core-of.js';

/** Refuses a call that bypasses a handler's interceptor, as those of a service, or of most packages for queues, do. */
export class BypassCheck {
  /** Set once the interceptor has run. A call that seems to bypass it may then just have lost its async context. */
  isIntercepted = false;
  private warnings: Warnings | undefined;

  constructor(private readonly method: DecoratedMethod) {}

  /** Leaves out what is reported at startup, and routes and Nest's other handlers, which unit tests call directly. */
  reportTo(locks: LockService): void {
    const { target, name } = this.method;
    const isKnown =
      isHandler(Reflect.get(target, name) as object) ||
      servesTsRestContract(target, name) ||
      findDirectCaller(target.constructor as Type, name);
    this.warnings = isKnown ? undefined : findCore(locks)?.warnings;
  }

  /** Returns the error of a call that didn't come through the interceptor; undefined if the call may run. */
  report(self: unknown): Error | undefined {
    const { target, name, decorator, where } = this.method;
    if (!this.warnings || this.isIntercepted) return undefined;
    // An override that calls `super` may have a lock of its own.
    if (overridesOf(target, name, Object.getPrototypeOf(self ?? {}) as object).length > 0) return undefined;
    return this.warnings.report(
      'HANDLER_NOT_INTERCEPTED',
      `${where} does nothing, because it was called without interceptors. ` +
        `Put ${decorator.replace('Handler', '')} on the method that does the work.`,
      { once: where },
    );
  }
}
