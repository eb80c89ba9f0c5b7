import type { Warnings } from '../../shared/warnings.js';
import { labelOf } from '../model/key-name.js';
import type { LockScope } from './lock-scope.js';

/**
 * Warns, once for each site, of nested calls that can run beside the call whose lock they have re-entered. If that's to
 * throw, the outer call fails: nobody may be waiting for the nested one.
 */
export class OverlapWarnings {
  constructor(private readonly warnings: Warnings) {}

  /** Call it when a scope has ended. */
  check(scope: LockScope): void {
    // When an Observable is unsubscribed from, nested ones end right after it, in the same step.
    if (scope.hasNestedCall) void Promise.resolve().then(() => this.onOutlived(scope));
    const { parent: parent, caller } = scope;
    if (parent && !scope.isKept && (parent.isOutlived || caller?.isListener?.())) this.report(scope, parent);
  }

  private onOutlived(scope: LockScope): void {
    scope.isOutlived = true;
    // When the nested call ends, it's too late to fail this one.
    const { nested } = scope;
    if (nested?.running && !nested.isKept && this.warnings.throws('NESTED_CALL_NOT_AWAITED'))
      this.report(nested, scope);
  }

  private report({ caller, hold }: LockScope, parent: LockScope): void {
    const inner = caller?.name ?? 'a nested call';
    const outer = parent.caller?.name ?? 'its caller';
    const once = `${inner} ${outer} ${caller || parent.caller ? '' : labelOf(hold.key)}`;
    const error = parent.isOutlived
      ? this.warnings.report(
          'NESTED_CALL_NOT_AWAITED',
          `Lock "${hold.key.text}": ${inner} was still running when ${outer} ended, so both were inside the lock at once. ` +
            'Await the call, start it with locks.detached(), or give it "reentrant: false".',
          { once },
        )
      : this.warnings.report(
          'LISTENER_REENTERED',
          `Lock "${hold.key.text}": the event listener ${inner} re-entered the lock of ${outer}, so both can run at once. ` +
            'Give the listener "reentrant: false", or "reentrant: true" if the event is always awaited.',
          { once },
        );
    // A timer calls a scheduled task, and wouldn't handle its rejection.
    if (error && (parent.parent || !hold.settings.internal)) parent.misuse ??= error;
  }
}
